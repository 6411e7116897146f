// Runs the client's runtime against scripted transports, in virtual time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createClient, createOutbox } from "./runtime.js";

const route = (method, mode, repeat) =>
  ({ method, property: method, mode, repeat, verb: "POST", timeout: 8000, input: "json", output: "bigint", error: mode === "call" ? "json" : null });
const routes = [
  route("keyed", "call", "with-key"),
  route("plain", "call", "never"),
  route("view", "view", "always"),
  route("events", "stream", "always"),
  route("stream", "stream", "never"),
  route("onToken", "broadcast", "always"),
];
const problem = (code, status, error) => ({ type: `urn:akt:${code}`, title: code, status, error });
const SHUTDOWN = { code: 1001, reason: "the server is shutting down" };
const codeOf = (call) => call.catch((error) => error.code);

function setup(t, options = {}, settings = {}) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const sockets = [];
  globalThis.WebSocket = class {
    static OPEN = 1;
    sent = [];
    constructor() { sockets.push(this); }
    send(text) { this.sent.push(JSON.parse(text)); }
    close() { this.readyState = 3; }
    reply(message, index = -1) { this.onmessage({ data: JSON.stringify({ id: this.sent.at(index)?.id, ...message }) }); }
  };
  const advance = async (millis) => {
    for (let passed = 0; passed < millis; passed += 100) {
      t.mock.timers.tick(100);
      await new Promise(setImmediate);
    }
  };
  const accept = async (ready = {}) => {
    await new Promise(setImmediate);
    while (sockets.at(-1).readyState) await advance(100);
    const socket = sockets.at(-1);
    socket.readyState = 1;
    socket.onopen();
    await advance(1);
    socket.hello = socket.sent.shift();
    socket.reply({ type: "ready", protocol: 2, ...ready });
    return socket;
  };
  const schema = { hasWebSocket: true, messages: [], kinds: [{ name: "Room", property: "Room", routes }], ...settings };
  const api = createClient(schema, { url: "http://127.0.0.1/api/", ...options });
  return { api, room: api.Room("a"), sockets, advance, accept };
}

test("calls keep their keys, arguments and order across a reconnection", async (t) => {
  const states = [];
  const { room, accept } = setup(t, { onConnection: (state) => states.push(state) });
  const input = { text: "a" };
  const call = room.keyed(input);
  room.keyed({ text: "b" });
  const first = await accept();
  input.text = "changed";
  first.onclose({ code: 1006 });
  const second = await accept();
  const requests = (socket) => socket.sent.map(({ id, ...request }) => request);
  assert.deepEqual(requests(second), requests(first));
  assert.notEqual(first.sent[0].idempotency_key, first.sent[1].idempotency_key);
  second.reply({ type: "result", value: "1" }, 0);
  assert.deepEqual(await call, { ok: true, value: 1n });
  assert.deepEqual(states, [true, false, true]);
});

test("a call without a key is retried only until it may have run", async (t) => {
  const { room, sockets, accept, advance } = setup(t);
  const code = codeOf(room.plain());
  await advance(100);
  sockets[0].onerror();
  const socket = await accept();
  socket.reply({ type: "error", problem: problem("overloaded", 503) });
  await advance(300);
  assert.equal(socket.sent.length, 2);
  socket.onclose({ code: 1006 });
  assert.equal(await code, "outcome-unknown");
});

test("a call without a key is retried if a server that shuts down has not begun it", async (t) => {
  const { room, accept } = setup(t);
  const call = codeOf(room.plain());
  (await accept()).onclose(SHUTDOWN);
  const socket = await accept();
  socket.reply({ type: "result", value: "1" });
  assert.deepEqual(await call, { ok: true, value: 1n });
});

test("a call without a key is not retried after another close than that of a shutdown", async (t) => {
  const { room, sockets, accept, advance } = setup(t);
  // A proxy that shuts down sends the same code, but cannot know what has run.
  for (const close of [{ ...SHUTDOWN, reason: "" }, { ...SHUTDOWN, code: 1006 }]) {
    const call = codeOf(room.plain());
    (await accept()).onclose(close);
    assert.equal(await call, "outcome-unknown");
    await advance(3000);
  }
  assert.deepEqual(sockets.map(({ sent }) => sent.length), [1, 1]);
});

test("a shutdown does not retry a call that is running on an earlier socket", async (t) => {
  const { room, accept } = setup(t);
  const running = codeOf(room.plain());
  const first = await accept();
  first.reply({ type: "closing" });
  room.keyed();
  (await accept()).onclose(SHUTDOWN);
  const third = await accept();
  first.onclose({ code: 1006 });
  assert.equal(await running, "outcome-unknown");
  assert.deepEqual(third.sent.map(({ method }) => method), ["keyed"]);
});

test("a shutdown increases the backoff only if it precedes ready", async (t) => {
  const { room, sockets, accept, advance } = setup(t);
  room.view.watch({}, () => {});
  for (let shutdowns = 1; shutdowns <= 5; shutdowns++) {
    (await accept()).onclose(SHUTDOWN);
    await advance(200);
    assert.equal(sockets.length, shutdowns + 1);
  }
  // The delays are at most 200 ms, 400 ms and 800 ms, and the fourth one is at least 800 ms.
  for (const delay of [200, 400, 800, 700]) {
    sockets.at(-1).onclose(SHUTDOWN);
    await advance(delay);
  }
  assert.equal(sockets.length, 6 + 3);
});

test("a timeout tells whether any attempt may have run", async (t) => {
  const { room, accept, advance } = setup(t);
  const sent = codeOf(room.keyed());
  (await accept()).onclose({ code: 1006 });
  const unsent = codeOf(room.keyed());
  await advance(30_000);
  assert.deepEqual([await sent, await unsent], ["outcome-unknown", "not-delivered"]);
});

test("a refusal tells whether an earlier attempt may have run", async (t) => {
  const { room, accept } = setup(t);
  const mayHaveRun = (call) => call.catch((error) => error.mayHaveRunEarlier);
  const repeated = mayHaveRun(room.keyed());
  (await accept()).onclose({ code: 1006 });
  const fresh = mayHaveRun(room.keyed());
  const socket = await accept();
  socket.sent.forEach((_, index) => socket.reply({ type: "error", problem: problem("forbidden", 403) }, index));
  assert.deepEqual([await repeated, await fresh], [true, false]);
});

test("a view's listener gets only results while the grain's state rejects it", async (t) => {
  const { room, accept } = setup(t);
  const seen = [];
  room.view.watch({}, (value) => seen.push(value), { onRejected: (error) => seen.push(error.code), onError: assert.fail });
  const socket = await accept();
  socket.reply({ type: "subscribed" });
  socket.reply({ type: "item", problem: problem("wrong-state", 409) });
  socket.reply({ type: "item", value: "7" });
  assert.deepEqual(seen, ["wrong-state", 7n]);
});

test("a handler's error is not retried, whatever its status", async (t) => {
  const { room, accept } = setup(t);
  const call = room.keyed();
  (await accept()).reply({ type: "error", problem: problem("handler-error", 503, "Busy") });
  assert.deepEqual(await call, { ok: false, error: "Busy" });
});

test("a pending result outlasts the default timeout", async (t) => {
  const { room, accept, advance } = setup(t);
  const call = room.view();
  const socket = await accept();
  const reply = (message) => socket.reply(message, socket.sent.findLastIndex((sent) => sent.id));
  for (let round = 0; round < 6; round++) {
    reply({ type: "pending" });
    await advance(6000);
  }
  reply({ type: "result", value: "1" });
  assert.equal(await call, 1n);
});

test("subscriptions resume after a connection goes silent", async (t) => {
  const { room, accept, advance } = setup(t);
  const seen = [];
  room.events({}, (value, id) => seen.push([value, id]), { onGap: () => seen.push("deleted") });
  room.onToken(assert.fail, { onGap: () => seen.push("missed") });
  room.view.watch({}, assert.fail, { onError: (error) => seen.push(error.code) });
  room.stream({}, assert.fail, { onError: (error) => seen.push(error.code) });
  const first = await accept();
  first.sent.forEach((_, index) => first.reply({ type: "subscribed" }, index));
  first.reply({ type: "item", value: "7", event_id: "1" }, 0);
  first.reply({ type: "gap", first: "2", last: "4" }, 0);
  await advance(15_000);
  const second = await accept();
  assert.deepEqual(second.sent.map((sent) => sent.method), ["events", "onToken", "view"]);
  assert.equal(second.sent[0].last_event_id, "4");
  second.reply({ type: "subscribed" }, 1);
  second.reply({ type: "gap" }, 1);
  second.reply({ type: "error", problem: problem("forbidden", 403) }, 2);
  assert.deepEqual(seen, [[7n, 1n], "deleted", "outcome-unknown", "missed", "missed", "forbidden"]);
});

test("an expired token is replaced, and a second refusal fails a call", async (t) => {
  let tokens = 0;
  const { room, sockets, accept, advance } = setup(t, { token: async (forceRefresh = false) => `t${++tokens} ${forceRefresh}` });
  const code = codeOf(room.keyed());
  (await accept()).onclose({ code: 4401 });
  const second = await accept();
  assert.equal(second.hello.authorization, "Bearer t2 false");
  second.onclose({ code: 4401 });
  await advance(5000);
  sockets[2].onclose({ code: 4401 });
  await advance(5000);
  sockets[3].onclose({ code: 4401 });
  assert.equal(await code, "unauthenticated");
  await advance(10_000);
  assert.equal(sockets.length, 4);
});

test("nothing follows an abort, an unsubscription or a close", async (t) => {
  const { api, room, sockets, accept, advance } = setup(t);
  const controller = new AbortController();
  const aborted = room.keyed({}, { signal: controller.signal });
  controller.abort();
  await assert.rejects(aborted, { name: "AbortError" });
  const stop = room.view.watch({}, assert.fail);
  const socket = await accept();
  stop();
  socket.reply({ type: "item", value: "1" });
  assert.deepEqual(socket.sent.map((sent) => sent.type), ["subscribe", "cancel"]);
  const pending = codeOf(room.keyed());
  socket.onclose({ code: 1001 });
  api.close();
  assert.deepEqual([await pending, await codeOf(room.keyed())], ["closed", "closed"]);
  await advance(10_000);
  assert.equal(sockets.length, 1);
});

test("server-sent events resume after the last complete one", async (t) => {
  const bodies = ["retry: 1\n\n:\n\nid: 1\ndata: 5\n\nid: 2\ndata: 6", "id: 2\ndata: 66\n\nevent: end\ndata: null\n\n"];
  const seen = [];
  const fetch = async (_, init) => {
    seen.push(init.headers.get("last-event-id"));
    return new Response(ReadableStream.from([...bodies.shift()].map((char) => Buffer.from(char))));
  };
  const { room, advance } = setup(t, { fetch }, { hasWebSocket: false });
  room.events({}, (value) => seen.push(value), { onEnd: () => seen.push("end") });
  await advance(2000);
  assert.deepEqual(seen, [null, 5n, "1", 66n, "end"]);
  assert.throws(() => room.view.watch({}, assert.fail), { code: "no-websocket" });
});

test("a hand-written route is retried with one key", async (t) => {
  const seen = [];
  const fetch = async (url, init) => {
    seen.push([url, init.headers.get("idempotency-key").trim()]);
    if (seen.length === 1) throw new TypeError("fetch failed");
    return new Response(null, { status: 202 });
  };
  const { api, advance } = setup(t, { fetch });
  const call = api.post("/ask", {});
  await advance(1000);
  assert.deepEqual(await call, { ok: true, value: null });
  assert.deepEqual(seen[1], ["http://127.0.0.1/ask", seen[0][1]]);
});

for (const hasQueryKeys of [false, true]) {
  test(`a key cannot change the route (keys in the query: ${hasQueryKeys})`, async (t) => {
    const fetch = async (url) => {
      assert.equal(url, "http://127.0.0.1/api/Room/-/-/view?akt-key=..");
      return new Response("1");
    };
    const { api } = setup(t, { fetch, websocket: false }, { hasQueryKeys });
    assert.equal(await codeOf(api.Room("..").view()), hasQueryKeys ? 1n : "invalid-input");
    assert.throws(() => api.Room(undefined), TypeError);
  });
}

test("a call that declines its key is not repeated", async (t) => {
  const { room, accept } = setup(t);
  const code = codeOf(room.keyed({}, { idempotencyKey: null }));
  const socket = await accept();
  assert.equal(socket.sent[0].idempotency_key, undefined);
  socket.onclose({ code: 1006 });
  assert.equal(await code, "outcome-unknown");
});

test("a slow download is stale until its last part, and keeps its connection", async (t) => {
  const { room, accept, advance } = setup(t);
  const seen = [];
  room.view.watch({}, (value) => seen.push(value), { onStale: (isStale) => seen.push(isStale) });
  const socket = await accept();
  socket.reply({ type: "item", value: "1" });
  for (const byte of Buffer.from('{"type":"item","id":1,"é":0,"value":"2"')) {
    socket.onmessage({ data: Uint8Array.of(byte).buffer });
    await advance(1000);
  }
  socket.onmessage({ data: "}" });
  assert.deepEqual(seen, [1n, false, true, 2n, false]);
});

test("a slow upload keeps its connection", async (t) => {
  const { room, accept, advance } = setup(t);
  room.keyed({ text: "a".repeat(60_000) });
  const socket = await accept();
  await advance(15_000);
  assert.equal(socket.readyState, 1);
});

for (const [name, ready, failure, errors] of [
  ["a panic a few times", {}, problem("internal", 500), 1],
  ["an incompatible host without limit", {}, { ...problem("internal", 500), incompatible: true }, 0],
  ["a route that a server of another version lacks", { outdated: true }, problem("not-found", 404), 0],
]) {
  test(`a view retries ${name}`, async (t) => {
    const { room, accept, advance } = setup(t);
    const onError = t.mock.fn();
    room.view.watch({}, assert.fail, { onError, onStale() {} });
    const socket = await accept(ready);
    for (let round = 0; round < 12; round++) {
      socket.reply({ type: "error", problem: failure }, socket.sent.findLastIndex((sent) => sent.id));
      await advance(5000);
    }
    assert.equal(onError.mock.callCount(), errors);
  });
}

test("without onStale, the refusal of a renewed token ends a view", async (t) => {
  const { room, sockets, advance } = setup(t, { token: () => "t" });
  t.mock.method(console, "error", () => {});
  const seen = [];
  room.view.watch({}, assert.fail, { onError: (error) => seen.push(error.code) });
  await advance(100);
  for (const index of [0, 1]) {
    sockets[index].onclose({ code: 4401 });
    await advance(1000);
  }
  assert.deepEqual([seen, sockets.length], [["unauthenticated"], 2]);
});

test("a closing socket is replaced while its calls finish", async (t) => {
  const { room, sockets, accept, advance } = setup(t);
  const controller = new AbortController();
  const finished = room.plain();
  const lost = codeOf(room.plain());
  codeOf(room.plain({}, { signal: controller.signal }));
  room.view.watch({}, () => {});
  const first = await accept();
  first.reply({ type: "closing" });
  controller.abort();
  assert.deepEqual(first.sent.at(-1), { type: "cancel", id: 3 });
  room.keyed();
  await advance(300);
  assert.equal(sockets.length, 2);
  const second = await accept();
  first.reply({ type: "result", value: "1" }, 0);
  first.onclose({ code: 4401 });
  await advance(100);
  assert.deepEqual(second.sent.map((sent) => sent.type), ["subscribe", "call", "sync"]);
  second.reply({ type: "result" });
  assert.deepEqual([(await finished).value, await lost, second.readyState], [1n, "outcome-unknown", 1]);
});

test("a silent connection is replaced after the same time, however often that happens", async (t) => {
  const { room, accept, advance } = setup(t);
  room.view.watch({}, () => {});
  for (let round = 0; round < 3; round++) {
    const socket = await accept();
    await advance(6900);
    assert.equal(socket.readyState, 1);
    await advance(200);
    assert.equal(socket.readyState, 3);
  }
});

test("authentication is timed from hello, and gets longer after a timeout", async (t) => {
  const { room, sockets, advance } = setup(t, { token: () => new Promise((resolve) => setTimeout(resolve, 3000)) });
  room.view.watch({}, () => {});
  for (const [index, millis] of [6000, 13_000].entries()) {
    await advance(3000);
    sockets[index].onopen();
    await advance(millis);
    assert.notEqual(sockets[index].readyState, 3);
    await advance(2000);
  }
});

const delay = (millis) => new Promise((resolve) => setTimeout(resolve, millis));

// A function that takes longer than 7 s is called again, in case it hangs.
for (const [millis, expectedCalls, expectedStates] of [
  [0, 1, [true]],
  [6000, 1, [true]],
  [7100, 1, [false, true]],
  [20_000, 3, [false, true]],
]) {
  test(`a token that takes ${millis} ms opens one socket`, async (t) => {
    const token = t.mock.fn(() => delay(millis).then(() => "slow"));
    const states = [];
    const { room, sockets, accept, advance } = setup(t, { token, onConnection: (state) => states.push(state) });
    const call = room.keyed();
    await advance(millis - 100);
    assert.equal(sockets.length, 0, "the server closes a socket that sends no `hello` within 5 s");
    await advance(100);
    const socket = await accept();
    assert.equal(socket.hello.authorization, "Bearer slow");
    socket.reply({ type: "result", value: "1" });
    assert.deepEqual(await call, { ok: true, value: 1n });
    // The later calls of the function return meanwhile.
    for (let passed = 0; passed < millis; passed += 1000) {
      socket.reply({ type: "pong" });
      await advance(1000);
    }
    assert.deepEqual([sockets.length, token.mock.callCount(), states], [1, expectedCalls, expectedStates]);
  });
}

test("a token that arrives after the client is closed opens no socket", async (t) => {
  const { api, room, sockets, advance } = setup(t, { token: () => delay(6000) });
  const code = codeOf(room.keyed());
  api.close();
  await advance(10_000);
  assert.deepEqual([await code, sockets.length], ["closed", 0]);
});

test("a sync is not retried", async (t) => {
  const { room, accept, advance } = setup(t, { fetch: async () => new Response("1") });
  room.view.watch({}, () => {});
  const first = await accept();
  const call = room.keyed({ text: "a".repeat(70_000) });
  await advance(500);
  first.reply({ type: "error", problem: problem("not-delivered", 503) });
  first.onclose({ code: 1001 });
  const second = await accept();
  await advance(1000);
  assert.deepEqual(second.sent.map((sent) => sent.type), ["subscribe"]);
  assert.equal((await call).value, 1n);
});

test("the time for an upload counts from when it was sent", async (t) => {
  const { room, accept, advance } = setup(t);
  room.keyed({ text: "a".repeat(60_000) });
  const socket = await accept();
  await advance(15_000);
  socket.reply({ type: "pong" });
  await advance(7100);
  assert.equal(socket.readyState, 3);
});

test("a store is shared, and watches only while it has listeners", async (t) => {
  const { api, room, accept } = setup(t);
  const store = room.view.store({ page: 1 });
  assert.equal(api.Room("a").view.store({ page: 1 }), store);
  const listener = () => {};
  const stops = [store.subscribe(listener), store.subscribe(listener)];
  const socket = await accept();
  stops[0]();
  socket.reply({ type: "item", value: "1" });
  stops[1]();
  assert.deepEqual(socket.sent.map((sent) => sent.type), ["subscribe", "cancel"]);
  assert.deepEqual(store.getSnapshot(), { value: 1n, error: undefined, isStale: true });
});

for (const [name, cause, expected] of [
  ["its grain is deleted", (socket) => socket.reply({ type: "error", problem: problem("not-found", 404) }), [undefined, "not-found", true]],
  ["its handler is rejected", (socket) => socket.reply({ type: "item", problem: problem("wrong-state", 409) }), [undefined, "wrong-state", false]],
  ["its result is unreadable", (socket) => socket.reply({ type: "item", value: "x" }), [1n, "unreadable-reply", true]],
  ["its socket is closing", (socket) => socket.reply({ type: "closing" }), [1n, undefined, true]],
  ["its client is closed", (_, api) => api.close(), [1n, undefined, true]],
]) {
  test(`a store shows that ${name}`, async (t) => {
    const { api, room, accept } = setup(t);
    let seen;
    room.view.store({}).subscribe(({ value, error, isStale }) => (seen = [value, error?.code, isStale]));
    const socket = await accept({ outdated: true });
    socket.reply({ type: "subscribed" });
    socket.reply({ type: "item", value: "1" });
    cause(socket, api);
    assert.deepEqual(seen, expected);
  });
}

for (const status of [429, 502, 520, 521, 522, 523, 524]) {
  test(`a proxy's ${status} is retried after its Retry-After`, async (t) => {
    const dates = { date: new Date(1000).toUTCString(), "retry-after": new Date(5000).toUTCString() };
    const responses = [{ "retry-after": "4" }, dates].map((headers) => new Response("", { status, headers }));
    const fetch = t.mock.fn(async () => responses.shift() ?? new Response("1"));
    const { room, advance } = setup(t, { fetch, websocket: false });
    const call = codeOf(room.view());
    for (const count of [1, 2, 3]) {
      await advance(4000);
      assert.equal(fetch.mock.callCount(), count);
    }
    assert.equal(await call, 1n);
  });
}

test("a token that is refused over HTTP is replaced", async (t) => {
  const refusal = Response.json(problem("unauthenticated", 401), { status: 401, headers: { "content-type": "application/problem+json" } });
  const fetch = async (_, { headers }) => (headers.get("authorization") === "Bearer new" ? new Response("1") : refusal);
  let token = "old";
  const { room, advance } = setup(t, { fetch, websocket: false, token: () => token, onTokenRefused: () => (token = "new") });
  const call = codeOf(room.plain());
  await advance(1000);
  assert.deepEqual(await call, { ok: true, value: 1n });
});

test("a runtime without WebSocket is named as the cause", () => {
  delete globalThis.WebSocket;
  const api = createClient({ hasWebSocket: true, kinds: [{ name: "Room", property: "Room", routes }] }, { url: "http://127.0.0.1/" });
  assert.throws(() => api.Room("a").view.watch({}, assert.fail), /Node.js 22/);
});

const withRoute = (changes) => ({ fingerprint: "1", kinds: [{ name: "Room", property: "Room", routes: [{ ...route("view", "view", "always"), ...changes }] }] });

test("a page learns once over HTTP that it is outdated", async (t) => {
  const onOutdated = t.mock.fn();
  let headers;
  const fetch = async (url) => {
    assert.equal(url, "http://127.0.0.1/api/Room/a/view?akt-versions=a.2");
    return new Response("1", { headers });
  };
  const { room } = setup(t, { fetch, websocket: false, onOutdated }, withRoute({ versions: "a.2" }));
  for (const [fingerprint, count] of [[undefined, 0], ["1", 0], ["2", 1], ["3", 1]]) {
    headers = fingerprint && { "akt-fingerprint": fingerprint };
    assert.equal(await room.view(), 1n);
    assert.equal(onOutdated.mock.callCount(), count);
  }
});

test("a page learns from its socket that it is outdated", async (t) => {
  const onOutdated = t.mock.fn();
  const { room, accept } = setup(t, { onOutdated }, withRoute({ versions: "a.2" }));
  room.view.watch({}, () => {});
  const socket = await accept();
  assert.deepEqual([socket.hello.fingerprint, socket.sent[0].versions, onOutdated.mock.callCount()], ["1", "a.2", 0]);
  socket.onclose({ code: 1001 });
  await accept({ outdated: true });
  assert.equal(onOutdated.mock.callCount(), 1);
});

// The page reads the field `a`, for which it has this shape.
for (const [change, shape, reply, expected] of [
  ["an added field", "number", { a: 1, b: 2 }, 1],
  ["a missing option", { option: "number" }, {}, null],
  ["a missing field", "number", {}, "unreadable-reply"],
  ["a missing field that is not read", { fields: [{ name: "b", shape: "number" }] }, { a: {} }, {}],
  ["a renamed field", "number", { b: 1 }, "unreadable-reply"],
  ["a renamed option", { option: "number" }, { b: 1 }, "unreadable-reply"],
  ["an unknown variant", { variants: [{ name: "A" }] }, { a: { B: 1 } }, { B: 1 }],
  ["a narrower integer", "bigint", { a: 1 }, 1n],
  ["a wider integer", "number", { a: "1" }, 1],
  ["an integer that would be rounded", "number", { a: "9007199254740993" }, "unreadable-reply"],
  ["a list for bytes", "bytes", { a: [1000] }, "unreadable-reply"],
  ["bytes for a list", { list: "number" }, { a: "AQ==" }, "unreadable-reply"],
]) {
  test(`a reply with ${change} is read as written or refused`, async (t) => {
    const options = { fetch: async () => Response.json(reply), websocket: false };
    const { room } = setup(t, options, withRoute({ output: { fields: [{ name: "a", shape }] } }));
    assert.deepEqual(await codeOf(room.view().then((value) => value.a)), expected);
  });
}

for (const [text, expected] of [
  ['{"id":1,"supply":4.2e17}', { id: 1, supply: 4.2e17 }],
  ["[9007199254740991,9007199254740994.0,0.12345678901234567]", [2 ** 53 - 1, 2 ** 53 + 2, 0.12345678901234567]],
  ['["\\"1152921504606846977","\\\\"]', ['"1152921504606846977', "\\"]],
  ['{"id":1152921504606846977}', "unreadable-reply"],
  ['["\\\\",-9007199254740993]', "unreadable-reply"],
]) {
  for (const output of ["json", { example: null, signature: "" }]) {
    test(`${text} as ${JSON.stringify(output)} is exact or refused`, async (t) => {
      const options = { fetch: async () => new Response(text), websocket: false };
      const { room } = setup(t, options, withRoute({ output }));
      assert.deepEqual(await codeOf(room.view()), expected);
    });
  }
}

for (const grains of [1, 10_000]) {
  test(`refusals from ${grains} grains slow down only the refused calls`, async (t) => {
    const { api, accept, advance } = setup(t);
    const calls = [api.Room("0").plain({})];
    let made = 1;
    const socket = await accept();
    /** Makes 100 calls, and returns how many attempts reach a fake server that serves `capacity` of them. */
    const round = async (capacity) => {
      for (let call = 0; call < 100; call++) calls.push(api.Room(String(made++ % grains)).plain({}));
      await advance(100);
      const sent = socket.sent.splice(0).filter((message) => message.type === "call");
      sent.forEach(({ id }, index) =>
        socket.reply(index < capacity ? { id, type: "result", value: 1 } : { id, type: "error", problem: problem("overloaded", 503) }));
      return sent.length;
    };
    for (let step = 0; step < 15; step++) await round(20);
    let attempts = 0;
    for (let step = 0; step < 10; step++) attempts += await round(20);
    assert(attempts >= 200 && attempts < 900, `${attempts}`);

    for (let call = 0; call < 100; call++) calls.push(grains === 1 ? api.Room("other").plain({}) : api.Room("0").keyed({}));
    assert.equal(socket.sent.length, 100);
    for (let step = 0; step < 80; step++) await round(Infinity);
    assert.equal((await Promise.all(calls)).length, made + 100);
  });
}

test("a call without a time limit outlasts a long outage", async (t) => {
  const { room, advance, accept } = setup(t);
  const limited = codeOf(room.keyed({}));
  const patient = room.keyed({}, { timeout: Infinity });
  await advance(3_600_000);
  assert.equal(await limited, "not-delivered");
  const socket = await accept();
  socket.reply({ type: "result", value: "1" });
  assert.deepEqual(await patient, { ok: true, value: 1n });
});

function fakeStorage() {
  const items = new Map();
  return { getItem: (name) => items.get(name) ?? null, setItem: (name, text) => items.set(name, text) };
}

const summary = (outbox) => outbox.getSnapshot().map(({ value, hasFailed }) => `${value}${hasFailed ? " failed" : ""}`);

test("an outbox sends in order, and keeps its entries and their keys after a failure or a reload", async (t) => {
  const { room, advance, accept } = setup(t);
  const storage = fakeStorage();
  const open = (name = "posts") => createOutbox(storage, name, (text, options) => room.keyed({ text }, options));
  const before = open();
  ["a", "b", "c"].forEach(before.add);
  const first = await accept();
  first.reply({ type: "result", value: "1" });
  await advance(100);
  const calls = (socket) => socket.sent.filter(({ type }) => type === "call");
  assert.deepEqual(calls(first).map(({ input }) => input.text), ["a", "b"]);
  assert.deepEqual(summary(before), ["b", "c"]);
  assert.deepEqual(summary(open()), ["b failed", "c failed"]);
  assert.deepEqual(summary(open("other")), []);

  // An entry that is being sent can be neither discarded nor sent twice.
  const [b, c] = before.getSnapshot();
  before.discard(b.key);
  before.retry(b.key);
  await advance(31_000);
  assert.deepEqual(summary(before), ["b failed", "c failed"]);
  assert.deepEqual(before.getSnapshot().map(({ error }) => error?.code), ["outcome-unknown", undefined]);

  const after = open();
  after.discard(c.key);
  after.retry(b.key);
  const second = await accept();
  assert.deepEqual(calls(second).map((call) => call.idempotency_key), [calls(first)[1].idempotency_key]);
  second.reply({ type: "result", value: "2" });
  await advance(100);
  assert.deepEqual([summary(after), summary(open())], [[], []]);
});

test("an outbox does not accept a value that it cannot store", () => {
  const outbox = createOutbox(fakeStorage(), "posts", assert.fail);
  assert.throws(() => outbox.add(1n), TypeError);
  assert.deepEqual(summary(outbox), []);
});
