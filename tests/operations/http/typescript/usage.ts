// Uses the generated client against a real server, over both transports.

import { AktError, connect, type Client, type Result, type types } from "./client.js";

declare const process: { argv: string[]; exit(code: number): never };
declare function setTimeout(callback: () => void, delay: number): { unref(): void };

const url = process.argv[2]!;
const ID = "00000000-0000-0000-0000-000000000001";

function describe(value: unknown): string {
  return JSON.stringify(value, (_, part) => {
    if (typeof part === "bigint") return { bigint: String(part) };
    if (part instanceof Map) return { map: [...part] };
    return part?.constructor === Object ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => a.localeCompare(b))) : part;
  });
}

function equal<T>(actual: T, expected: NoInfer<T>): void {
  if (describe(actual) !== describe(expected)) throw new Error(`${describe(actual)} is not ${describe(expected)}`);
}

async function failure(call: Promise<unknown>): Promise<AktError> {
  const outcome = await call.catch((error) => error);
  if (outcome instanceof AktError) return outcome;
  throw new Error(`expected a failure, but got ${String(outcome)}`);
}

function queue<T>() {
  const { readable, writable } = new TransformStream<T, T>();
  const reader = readable.getReader();
  const writer = writable.getWriter();
  return { push: (value: T) => void writer.write(value), next: async () => (await reader.read()).value! };
}

export async function mistakesDoNotCompile(api: Client) {
  // @ts-expect-error The argument is missing.
  await api.Account("a").deposit();
  // @ts-expect-error The amount has 64 bits.
  await api.Account("a").withdraw({ amount: 1 });
  // @ts-expect-error Options are the second argument.
  await api.Account("a").balance({ timeout: 1 });
  // @ts-expect-error The result may be an error.
  (await api.Tally(1n).total()).value;
  // @ts-expect-error The handler is not a view.
  api.Account("a").balance.watch;
  // @ts-expect-error The key is an integer.
  api.Tally("a");
}

async function values(api: Client) {
  const sample: Omit<types.Sample, "level"> = {
    wide: 2n ** 64n - 1n,
    widest: -(2n ** 127n),
    narrow: -3,
    price: -5n,
    ratio: 0.5,
    letter: "é",
    id: ID,
    at: "2030-01-31T12:00:00Z",
    wait: "1.5s",
    data: new Uint8Array([0, 255, 254]),
    octets: [1, 2],
    host: "127.0.0.1",
    pair: [true, "42"],
    by_number: new Map([[-1, "Red"]]),
    by_pair: new Map([[[1, 2], 1.5]]),
    colors: ["Red", "Green"],
    changes: [{ Deposited: 1 }, { Withdrawn: { amount: 2n } }],
    outcome: { Err: "no" },
    nested: { Some: null },
  };
  const echo = api.Echo(ID);
  equal(await echo.sample({ sample }), { ...sample, level: 7 });
  equal(await echo.tree({ tree: { children: [{ children: [] }] } }), { children: [{ children: [] }] });
  equal((await echo.limit()) === Infinity, true);
  const tags = ["é".repeat(40_000)];
  equal(await echo.tags({ tags }), tags);
}

async function calls(api: Client, key: string) {
  const account = api.Account(key);
  equal(await account.deposit({ amount: 5 }, { idempotencyKey: "a" }), 5n);
  equal(await account.deposit({ amount: 5 }, { idempotencyKey: "a" }), 5n);
  equal(await account.withdraw({ amount: 7n }), { ok: false, error: { Short: { missing: 2n } } });
  equal(await account.withdraw({ amount: 1n }), { ok: true, value: null });
  equal((await failure(account.deposit({ amount: -1 }))).field, "amount");
  equal((await failure(api.Vault("bob").open())).code, "forbidden");
  equal(await api.Probe("1/a").caller(), "ada/customer/");
  equal(await api.Probe([1, "a/b%"]).caller(), "ada/customer/");

  const review = api.Review(key);
  equal(await review.start({ pages: 3n }), true);
  equal(await review.signalApproval({ is_granted: true }), { ok: true, value: null });
  equal(await review.result(), { ok: true, value: 3n });
}

async function streams(api: Client, key: string) {
  const seen = queue<unknown>();
  const stop = api.Account(key).events({ last_event_id: 1n }, (event, id) => seen.push([id, event]));
  equal(await seen.next(), [2n, { Withdrawn: { amount: 1n } }]);
  stop();
  api.Probe("1/a").squares({ until: 3, last_event_id: 1n }, seen.push, { onEnd: () => seen.push("end") });
  for (const expected of [4, 9, "end"]) equal(await seen.next(), expected);
  api.Probe("1/a").squares({ until: 0 }, seen.push, { onError: (error) => seen.push(error.error?.toUpperCase()) });
  equal(await seen.next(), "NOTHING TO COUNT");
}

async function views(api: Client) {
  const tally = api.Tally(1n);
  const totals = queue<Result<bigint, string>>();
  const broadcasts = queue<types.Response>();
  tally.total.watch({}, totals.push);
  equal(await totals.next(), { ok: false, error: "empty" });
  await new Promise<void>((onOpen) => tally.onNewTotal(broadcasts.push, { onOpen }));
  const store = tally.total.store({});
  await new Promise<void>((resolve) => store.subscribe(({ isStale }) => isStale || resolve()));
  await tally.add({ amount: 2n });
  const { value, isStale } = store.getSnapshot();
  if (!isStale) equal(value, { ok: true, value: 2n });
  equal(await totals.next(), { ok: true, value: 2n });
  equal(await broadcasts.next(), { total: 2n });
}

async function lostReply() {
  let requests = 0;
  const api = connect({
    url,
    token: "ada",
    websocket: false,
    async fetch(target, init) {
      const response = await fetch(target, init);
      return ++requests === 1 ? new Response("", { status: 502 }) : response;
    },
  });
  equal(await api.Account("lost").deposit({ amount: 1 }), 1n);
  equal(requests, 2);
}

// This also fails the test if a closed client keeps the process running.
setTimeout(() => process.exit(2), 30_000).unref();
for (const websocket of [true, false]) {
  const api = connect({ url, websocket, token: async () => "ada", onOutdated: () => process.exit(3) });
  const key = `a/../${websocket} ?+%`;
  await values(api);
  await calls(api, key);
  await streams(api, key);
  if (websocket) await views(api);
  api.close();

  const stranger = connect({ url, websocket });
  equal((await failure(stranger.Account("a").balance())).code, "unauthenticated");
  stranger.close();
}
await lostReply();
