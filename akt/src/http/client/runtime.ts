/** The outcome of a handler that returns a `Result`. */
export type Result<T, E> = { ok: true; value: T } | { ok: false; error: E };

/** The settings of a client. */
export interface Options {
  /** Where the API is served. In a browser, it may be relative to the page. */
  url: string;
  /** A bearer token. A function is called for each connection and HTTP request. */
  token?: string | (() => string | undefined | Promise<string | undefined>);
  /** Called and awaited before `token` if the last token was refused, for example to clear a cache. */
  onTokenRefused?: () => unknown;
  /** Called when the WebSocket connects, and when it disconnects or cannot connect. */
  onConnection?: (isConnected: boolean) => void;
  /** Called once, when a server turns out to have other routes or types than this client was generated for. */
  onOutdated?: () => void;
  /** If `false`, the client uses HTTP even if the API has a WebSocket. */
  websocket?: boolean;
  /** Replaces `fetch`, for example to add headers. */
  fetch?: (url: string, init: RequestInit) => Promise<Response>;
}

/** The settings of one call. */
export interface CallOptions {
  /** Stops waiting and retrying. The call may still take effect. */
  signal?: AbortSignal;
  /** Replaces the random key. With `null`, no key is sent, and a call that needs one is not retried once it may have run. */
  idempotencyKey?: string | null;
  /** The time limit for all attempts together, in milliseconds. With `Infinity`, the call outlasts any outage. */
  timeout?: number;
}

/** The optional callbacks of a subscription. */
export interface SubscribeOptions<E = never> {
  /** Called when the subscription has failed and will not be retried. Defaults to `console.error`. */
  onError?: (error: AktError<E>) => void;
  /**
   * Called when the subscription becomes current or stale. It is stale at first. `error` is a cause that may need
   * attention, such as `unauthenticated`. Without this callback, that goes to `console.error`, and the refusal
   * of a renewed token ends the subscription.
   * Only a view also learns that its grain is unreachable.
   */
  onStale?: (isStale: boolean, error?: AktError<never>) => void;
  /** Called each time that the subscription is established. */
  onOpen?: () => void;
  /** Called if events were deleted, or broadcasts may have been missed. */
  onGap?: () => void;
  /** Called instead of a view's listener if the grain's state rejects its handler. The view continues. Defaults to `console.error`. */
  onRejected?: (error: AktError<never>) => void;
  /** Called after a stream's last value. */
  onEnd?: () => void;
}

/** Ends a subscription. No callback runs afterwards. */
export type Unsubscribe = () => void;

/** The state of a view. Each change makes a new object. */
export interface Snapshot<T> {
  /** The latest result. There is none at first, while the grain's state rejects the handler, or once the view has failed. */
  readonly value: T | undefined;
  /** Why the view has no current result. A lost connection is not an error. */
  readonly error: AktError<never> | undefined;
  readonly isStale: boolean;
}

/** A view that is watched while it has listeners. Equal arguments yield the same store. */
export interface ViewStore<T> {
  /** Calls the listener at once, and after each change. */
  readonly subscribe: (listener: (snapshot: Snapshot<T>) => void) => Unsubscribe;
  readonly getSnapshot: () => Snapshot<T>;
}

/** A value in an outbox. */
export interface OutboxEntry<T> {
  /** The idempotency key of all its attempts. */
  readonly key: string;
  readonly value: T;
  /** Whether it waits for `retry` or `discard`, after an error or a reload. An earlier attempt may have taken effect. */
  readonly hasFailed: boolean;
  /** What `send` has thrown for it. */
  readonly error?: unknown;
}

/** Values that are sent one at a time, and kept until the server has replied. */
export interface Outbox<T> {
  /** Stores a value, which JSON must be able to represent, and sends it after the earlier ones. */
  readonly add: (value: T) => void;
  /** Sends a failed entry again. */
  readonly retry: (key: string) => void;
  /** Removes a failed entry. */
  readonly discard: (key: string) => void;
  /** Calls the listener at once, and after each change. */
  readonly subscribe: (listener: (entries: readonly OutboxEntry<T>[]) => void) => Unsubscribe;
  readonly getSnapshot: () => readonly OutboxEntry<T>[];
}

/** The part of the Web Storage API that an outbox needs. */
export interface OutboxStorage {
  getItem(name: string): string | null;
  setItem(name: string, text: string): void;
}

/** The methods that every client has. */
export interface BaseClient {
  /** Posts JSON to a hand-written route, with retries. Its calls of durable grains take effect once. */
  post(url: string, body: unknown, options?: CallOptions): Promise<Result<unknown, unknown>>;
  /** Closes the connection, ends all subscriptions and rejects pending calls. */
  close(): void;
}

/** An error as the server sends it. */
export interface Problem {
  type: string;
  title: string;
  status: number;
  detail?: string;
  field?: string;
  error?: unknown;
  /** Set for `internal` if two nodes have different handlers or types. */
  incompatible?: boolean;
}

/** The failure of a call or subscription. */
export class AktError<E = unknown> extends Error {
  /** The problem's type without `urn:akt:`, such as `forbidden`. */
  readonly code: string;
  /** The HTTP status that corresponds to the failure. */
  readonly status: number;
  /** The invalid input, or the index whose value is taken. */
  readonly field: string | undefined;
  /** The `Err` of a streaming handler, if the code is `handler-error`. */
  readonly error: E | undefined;
  /** Whether an earlier attempt of the call may have run. The other properties describe only the last one. */
  readonly mayHaveRunEarlier: boolean;

  constructor(problem: Problem, error?: E, mayHaveRunEarlier: boolean = false) {
    super(problem.detail ?? problem.title);
    this.name = "AktError";
    this.code = codeOf(problem);
    this.status = problem.status;
    this.field = problem.field;
    this.error = error;
    this.mayHaveRunEarlier = mayHaveRunEarlier;
  }
}

/** @internal A string names a scalar, and a number is an index into `Schema.messages`. */
export type Shape =
  | string
  | number
  | { option: Shape }
  | { list: Shape; length: number | null }
  | { tuple: Shape[] }
  | { key: Shape; value: Shape; isObject: boolean }
  | { fields: Member[] }
  | { variants: Member[] }
  | { example: unknown; signature: string };

/** @internal A field, or a variant, which has no shape if it has no content. */
export interface Member {
  name: string;
  shape?: Shape;
}

/** @internal */
export interface Route {
  method: string;
  property: string;
  docs: string;
  mode: "call" | "view" | "stream" | "broadcast";
  verb: "GET" | "POST";
  /** Whether an attempt that may have run can be repeated. */
  repeat: "always" | "with-key" | "never";
  /** How long the server waits for the handler, in milliseconds. */
  timeout: number;
  /** The versions of its messages, which the server compares with its own. */
  versions: string;
  input: Shape;
  output: Shape;
  error: Shape | null;
}

/** @internal */
export interface Kind {
  name: string;
  property: string;
  key: Shape;
  hasCompoundKey?: boolean;
  routes: Route[];
}

/** @internal */
export interface Schema {
  title: string;
  fingerprint: string;
  hasWebSocket: boolean;
  hasQueryKeys: boolean;
  messages: Shape[];
  kinds: Kind[];
}

/** What both transports need. */
interface TransportOptions extends Options {
  fingerprint: string;
  isTokenRefused: boolean;
}

/** A request in the WebSocket's format, without its ID. */
interface Outgoing {
  type: "call" | "subscribe" | "sync";
  kind: string;
  key: string;
  method: string;
  input: unknown;
  versions: string | undefined;
  idempotency_key?: string | undefined;
  last_event_id?: string | undefined;
}

/** A message in the WebSocket's format. HTTP responses are converted to it. */
type Incoming =
  | { type: "result"; value: unknown; isFromOldSocket?: boolean }
  | { type: "pending" | "subscribed" | "end" | "stale" | "current" }
  | { type: "item"; value?: unknown; patch?: PatchOperation[]; event_id?: string | undefined; problem?: Problem }
  | { type: "gap"; last?: string }
  | Failure;

interface Failure {
  type: "error";
  problem: Problem;
  isDisconnect?: boolean;
  isFromOldSocket?: boolean;
  /** Whether the server has other routes or types than this client. */
  isOutdated?: boolean;
  /** In milliseconds. */
  retryAfter?: number;
}

/** The subset of JSON Patch that the server sends. */
interface PatchOperation {
  op: "add" | "remove" | "replace";
  path: string;
  value?: unknown;
}

type Receive = (message: Incoming) => void;
type Listener = (value: unknown, id?: bigint) => void;
type Timer = ReturnType<typeof setTimeout>;

/** One attempt at a request. It gets no message before it is returned, or after it is canceled. */
interface Attempt {
  isSent: boolean;
  cancel(): void;
}

const CALL_TIMEOUT = 30_000;
/** A server keeps a random key for an hour, so a call with one is not sent again after this long. */
const RETRY_KEY_TIME = 1_800_000;
const MAX_TIMER = 2 ** 31 - 1;
const FIRST_BACKOFF = 200;
/** A view must recover within 10 s, and Chromium adds up to 5 s after repeated failures to connect. */
const MAX_BACKOFF = 3_000;
/** The delay after a failure that is unlikely to end by itself. */
const SLOW_RETRY = 5_000;
/** Each attempt at a view whose handler panics restarts its grain. */
const INTERNAL_RETRIES = 2;
/** Only a connection that has lasted this long resets the backoff. */
const STABLE_AFTER = 10_000;
const PING_AFTER = 3_000;
const PONG_TIMEOUT = 4_000;
/** After this long, the token function may be hanging, so it is called again. */
const TOKEN_RETRY = 7_000;
const MAX_READY_TIMEOUT = 320_000;
/** The slowest supported upload, in bytes per millisecond. */
const UPLOAD_RATE = 4;
const STALE_AFTER = 2_000;
/** A quarter of the server's window. */
const ACK_BYTES = 16_384;
const PROTOCOL = 2;
/** Three of the server's keep-alive intervals. */
const HTTP_SILENCE = 45_000;
/** The server's limit for a message, less the space for its ID. */
const MESSAGE_BYTES = 65_536 - 32;
/** A handler is throttled from this many refusals in one period, until the end of the next period. */
const THROTTLE_REFUSALS = 10;
const THROTTLE_PERIOD = 500;
/** The calls per millisecond that find out when the server has recovered. */
const THROTTLE_PROBES = 0.05;
/** Once there are this many classes of calls, no grain gets its own. */
const THROTTLE_CLASSES = 256;
const CLOSE_UNAUTHENTICATED = 4401;
/** A proxy may use the same code while calls are running, so only the reason tells that the server has closed the socket. */
const CLOSE_SHUTDOWN = { code: 1001, reason: "the server is shutting down" };

function problemOf(code: string, status: number, title: string): Problem {
  return { type: `urn:akt:${code}`, status, title };
}

function codeOf(problem: Problem): string {
  return problem.type.replace(/^urn:akt:/, "");
}

/** A handler's error can have any status. */
function isTransient(problem: Problem): boolean {
  return codeOf(problem) !== "handler-error" && [503, 504].includes(problem.status);
}

function hadNoEffect(problem: Problem): boolean {
  return ["not-delivered", "overloaded", "unauthenticated"].includes(codeOf(problem));
}

/** During a deploy, the page, its server and the grain's node can each have another release. */
function mayEndWithDeploy(route: Route, { problem, isOutdated }: Failure, isOpen: boolean): boolean {
  if (codeOf(problem) === "internal") return route.mode !== "stream" && problem.incompatible === true;
  // Once a subscription is open, `not-found` means that its grain was deleted.
  return isOutdated === true && !isOpen && ["not-found", "wrong-method", "invalid-input", "outdated"].includes(codeOf(problem));
}

function needsNewToken(options: Options, problem: Problem): boolean {
  return typeof options.token === "function" && codeOf(problem) === "unauthenticated";
}

function byteLength(text: string): number {
  return new TextEncoder().encode(text).length;
}

function noReply(isSent: boolean, reason: string): Problem {
  return isSent ? problemOf("outcome-unknown", 504, reason) : problemOf("not-delivered", 503, reason);
}

/** The jitter keeps the clients of a stopped node from returning all at once. */
function backoff(failures: number): number {
  return Math.min(FIRST_BACKOFF * 2 ** failures, MAX_BACKOFF) * (0.5 + Math.random() / 2);
}

/** Avoids `crypto.randomUUID`, which a page without HTTPS does not have. */
function randomKey(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join("-");
}

function hasRetryKey(repeat: Route["repeat"], options: CallOptions): boolean {
  return repeat === "with-key" && options.idempotencyKey === undefined && (options.timeout ?? 0) <= RETRY_KEY_TIME;
}

function keyOf(repeat: Route["repeat"], options: CallOptions): string | undefined {
  if (options.idempotencyKey === null) return undefined;
  if (hasRetryKey(repeat, options)) return `akt-retry-${randomKey()}`;
  return options.idempotencyKey ?? (repeat === "with-key" ? randomKey() : undefined);
}

/** Reports an exception in the application's callback as uncaught, without unwinding the client. */
function notify(callback: (() => void) | undefined): void {
  try {
    callback?.();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}

async function authorization(options: TransportOptions): Promise<string | undefined> {
  if (options.isTokenRefused) await options.onTokenRefused?.();
  const token = typeof options.token === "function" ? await options.token() : options.token;
  options.isTokenRefused = false;
  return token ? `Bearer ${token}` : undefined;
}

function encodeScalar(shape: string, value: unknown): unknown {
  if (shape === "bigint" && typeof value === "bigint") return String(value);
  // `JSON.stringify` would write `null`, which an `Option` accepts.
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  if (value instanceof Uint8Array) return btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join(""));
  return value;
}

function unreadable(reason: string, hint: string = "the server has other types than this client"): never {
  throw new AktError(problemOf("unreadable-reply", 0, `${reason}; ${hint}`));
}

/** A missing field throws only when it is read, because the page may not use it. */
function addMissingFields(fields: Member[], value: Record<string, unknown>): void {
  for (const { name, shape } of fields) {
    if (Object.hasOwn(value, name)) continue;
    const mayBeRenamed = Object.keys(value).some((key) => !fields.some((field) => field.name === key));
    if (typeof shape === "object" && "option" in shape && !mayBeRenamed) value[name] = null;
    else Object.defineProperty(value, name, { configurable: true, get: () => unreadable(`the reply has no field "${name}"`) });
  }
}

function decodeScalar(shape: string, value: unknown): unknown {
  checkIntegers(value);
  const isWide = shape === "number" && typeof value === "string" && /^-?\d+$/.test(value);
  if (isWide && !Number.isSafeInteger(Number(value))) unreadable("an integer exceeds 53 bits");
  if (shape === "bytes" && typeof value !== "string") unreadable("expected bytes");
  if (shape === "bigint") return BigInt(value as string);
  // The keys of maps and non-finite numbers arrive as strings.
  if (shape === "number") return Number(value);
  if (shape === "bytes") return Uint8Array.from(atob(value as string), (char) => char.charCodeAt(0));
  return value;
}

/**
 * Parses JSON from the server. serde writes every integer as a number, which `JSON.parse` would round if it
 * exceeds 53 bits. Such an integer becomes `Infinity`, which JSON cannot otherwise contain. A float has a
 * point or an exponent, so only the text tells the two apart.
 */
function parseJson(text: string): unknown {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  const isWide = (token: string): boolean => /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));
  let isInString = false;
  const marked = text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
    if (token === '"') isInString = !isInString;
    return !isInString && isWide(token) ? "1e999" : token;
  });
  return JSON.parse(marked);
}

/** Finds the integers that `parseJson` could not read. */
function checkIntegers(value: unknown): void {
  if (value === Infinity) unreadable("an integer exceeds 53 bits", "let serde write it as a string");
  if (typeof value === "object" && value !== null) Object.values(value).forEach(checkIntegers);
}

/** Converts a value to or from JSON. Unknown fields and variants pass unchanged, since the server may be newer. */
function convert(schema: Schema, direction: "encode" | "decode", shape: Shape | undefined, value: unknown): unknown {
  const inner = (part: Shape | undefined, content: unknown): unknown => convert(schema, direction, part, content);
  if (shape === undefined || value === undefined || value === null) return value;
  if (typeof shape === "number") return inner(schema.messages[shape], value);
  if (typeof shape === "string") return direction === "encode" ? encodeScalar(shape, value) : decodeScalar(shape, value);
  if ("example" in shape) {
    if (direction === "decode") checkIntegers(value);
    return value;
  }
  if ("option" in shape) return inner(shape.option, value);
  if (direction === "decode" && "list" in shape && !Array.isArray(value)) unreadable("expected a list");
  if (typeof value !== "object") return value;
  if ("list" in shape) return (value as unknown[]).map((item) => inner(shape.list, item));
  if ("tuple" in shape) return (value as unknown[]).map((item, index) => inner(shape.tuple[index], item));
  if ("key" in shape) {
    const entries = Symbol.iterator in value ? Array.from(value as Iterable<[unknown, unknown]>) : Object.entries(value);
    const pairs = entries.map(([key, item]) => [inner(shape.key, key), inner(shape.value, item)] as const);
    if (direction === "decode") return new Map(pairs);
    return shape.isObject ? Object.fromEntries(pairs) : pairs;
  }
  const members = "fields" in shape ? shape.fields : shape.variants;
  const shapeOf = (name: string): Shape | undefined => members.find((member) => member.name === name)?.shape;
  const converted = Object.fromEntries(Object.entries(value).map(([name, item]) => [name, inner(shapeOf(name), item)]));
  if (direction === "decode" && "fields" in shape) addMissingFields(shape.fields, converted);
  return converted;
}

/** Changes `target`, and returns it or its replacement. */
function applyAt(target: unknown, [token, ...rest]: string[], operation: PatchOperation): unknown {
  if (token === undefined) return operation.value;
  const op = rest.length > 0 ? "replace" : operation.op;
  const key = token.replaceAll("~1", "/").replaceAll("~0", "~");
  const members = target as Record<string, unknown>;
  if (op === "replace") {
    if (Object.hasOwn(members, key)) members[key] = applyAt(members[key], rest, operation);
  } else if (Array.isArray(target)) {
    if (op === "add") target.splice(Number(key), 0, operation.value);
    else target.splice(Number(key), 1);
  } else if (op === "add") {
    // An assignment would not create the key `__proto__`.
    Object.defineProperty(members, key, { value: operation.value, enumerable: true, writable: true, configurable: true });
  } else {
    delete members[key];
  }
  return target;
}

/** Sorts the keys as the server does, so that a map's order does not depend on the patches that built it. */
function sortedCopy(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(sortedCopy);
  const keys = Object.keys(value).sort();
  return Object.fromEntries(keys.map((key) => [key, sortedCopy((value as Record<string, unknown>)[key])]));
}

async function readProblem(response: Response): Promise<Problem> {
  const status = response.status;
  const body = await response.text();
  const reason = `the response has the status ${status}`;
  const isProblem = response.headers.get("content-type")?.startsWith("application/problem+json");
  const problem = { type: "http-error", title: reason, status, ...(isProblem ? (parseJson(body) as Partial<Problem>) : {}) };
  if (problem.type.startsWith("urn:akt:")) return problem;
  if (status === 429) return problemOf("overloaded", 503, reason);
  // A proxy may have forwarded the request before it failed.
  return [502, 503, 504, 520, 521, 522, 523, 524].includes(status) ? noReply(true, reason) : problem;
}

function readRetryAfter(response: Response): number {
  const text = response.headers.get("retry-after") ?? "";
  const now = Date.parse(response.headers.get("date") ?? "") || Date.now();
  const delay = /^\d+$/.test(text) ? 1000 * Number(text) : Date.parse(text) - now;
  return Math.max(delay || 0, 0);
}

function parseEvent(text: string): Incoming | undefined {
  const lines = text.split("\n");
  const field = (name: string): string | undefined => lines.find((line) => line.startsWith(name))?.slice(name.length).trim();
  const data = field("data:");
  if (data === undefined) return undefined;
  const value: unknown = parseJson(data);
  switch (field("event:")) {
    case undefined:
      return { type: "item", value, event_id: field("id:") };
    case "gap":
      return { type: "gap", last: (value as { last: string }).last };
    case "failure":
      return { type: "error", problem: value as Problem };
    case "end":
      return { type: "end" };
    default:
      return undefined;
  }
}

/** Reads server-sent events. `EventSource` can send neither a token nor a body. */
async function readEvents(body: ReadableStream<Uint8Array>, receive: Receive, onData: () => void): Promise<never> {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let rest = "";
  for (;;) {
    const chunk = await reader.read();
    if (chunk.done) throw new Error("the stream was closed");
    onData();
    const events = (rest + decoder.decode(chunk.value, { stream: true })).split("\n\n");
    rest = events.pop() ?? "";
    for (const message of events.map(parseEvent)) {
      if (message) receive(message);
    }
  }
}

function isLast(message: Incoming): boolean {
  return ["result", "pending", "end", "error"].includes(message.type);
}

function sendHttp(options: TransportOptions, url: string, route: Pick<Route, "verb" | "timeout">, request: Partial<Outgoing>, receive: Receive): Attempt {
  const body = route.verb === "POST" ? JSON.stringify(request.input) : null;
  const controller = new AbortController();
  let silence: Timer | undefined;
  const attempt: Attempt = {
    isSent: false,
    cancel() {
      clearTimeout(silence);
      controller.abort();
    },
  };
  const deliver: Receive = (message) => {
    if (controller.signal.aborted) return;
    if (isLast(message)) attempt.cancel();
    receive(message);
  };
  const fail = (reason: unknown): void => deliver({ type: "error", problem: noReply(attempt.isSent, String(reason)) });
  const expectData = (): void => {
    clearTimeout(silence);
    if (controller.signal.aborted) return;
    silence = setTimeout(() => fail("the server is silent"), Math.min(route.timeout + HTTP_SILENCE, MAX_TIMER));
  };
  const exchange = async (): Promise<void> => {
    const headers = new Headers({ "content-type": "application/json" });
    const credentials = await authorization(options);
    if (credentials) headers.set("authorization", credentials);
    if (request.idempotency_key !== undefined) headers.set("idempotency-key", request.idempotency_key);
    if (request.last_event_id !== undefined) headers.set("last-event-id", request.last_event_id);
    if (controller.signal.aborted) return;
    attempt.isSent = true;
    const response = await (options.fetch ?? fetch)(url, { method: route.verb, headers, body, signal: controller.signal });
    const fingerprint = response.headers.get("akt-fingerprint");
    // `post` has no type, and may reach another API.
    const isOutdated = Boolean(request.type && fingerprint) && fingerprint !== options.fingerprint;
    if (isOutdated) notify(options.onOutdated);
    if (!response.ok) {
      const problem = await readProblem(response);
      options.isTokenRefused ||= needsNewToken(options, problem);
      return deliver({ type: "error", problem, isOutdated, retryAfter: readRetryAfter(response) });
    }
    if (request.type === "subscribe" && response.body) {
      deliver({ type: "subscribed" });
      const deliverEvent: typeof deliver = (message) => {
        options.isTokenRefused ||= message.type === "error" && needsNewToken(options, message.problem);
        deliver(message);
      };
      return readEvents(response.body, deliverEvent, expectData);
    }
    if (response.status === 202 && route.verb === "GET") return deliver({ type: "pending" });
    deliver({ type: "result", value: parseJson((await response.text()) || "null") });
  };
  expectData();
  exchange().catch(fail);
  return attempt;
}

function fitsSocket(request: Outgoing): boolean {
  return byteLength(JSON.stringify({ ...request, last_event_id: String(2n ** 64n) })) <= MESSAGE_BYTES;
}

/** Returns why the client cannot use a WebSocket, if so. */
function whyNoSocket(schema: Schema, options: Options): string | undefined {
  if (!schema.hasWebSocket) return "the API has none; see `Api::websocket`";
  if (options.websocket === false) return "the option `websocket` is false";
  return typeof WebSocket === "undefined" ? "this runtime has none; use Node.js 22, or pass --experimental-websocket" : undefined;
}

interface SocketAttempt extends Attempt {
  text: string;
  receive: Receive;
  isCall: boolean;
  /** The connection that it was sent on. */
  socket?: WebSocket;
  /** When it has arrived at the slowest supported rate, or 0 unless it awaits its first reply. */
  uploadEnd: number;
  /** What the server reported last. */
  status: "stale" | "current";
}

interface Ready {
  type: "ready";
  outdated?: boolean;
}

/** A WebSocket that connects, or reconnects, whenever it has a request. */
class Socket {
  private readonly options: TransportOptions;
  private readonly attempts = new Map<number, SocketAttempt>();
  private socket: WebSocket | undefined;
  /** Set while the next connection waits for a token. It identifies the calls that may supply one. */
  private tokenWait: object | undefined;
  private lastId = 0;
  /** Replaced connections, which the server closes after the replies of their running calls. */
  private readonly draining = new Set<WebSocket | undefined>();
  private readyTimeout = PING_AFTER + PONG_TIMEOUT;
  private server: Ready | undefined;
  /** Whether a slow transfer holds up all other messages. */
  private isBehind = false;
  private failures = 0;
  /** Undefined until the first connection has succeeded or failed. */
  private isReady: boolean | undefined;
  private heartbeat: Timer | undefined;
  private reconnect: Timer | undefined;
  private stable: Timer | undefined;
  private download: Timer | undefined;

  constructor(options: TransportOptions) {
    this.options = options;
  }

  get isConnected(): boolean {
    return this.server !== undefined;
  }

  send(request: Outgoing, receive: Receive): Attempt {
    do this.lastId = (this.lastId + 1) >>> 0;
    while (this.attempts.has(this.lastId));
    const id = this.lastId;
    const attempt: SocketAttempt = {
      text: JSON.stringify({ ...request, id }),
      receive,
      isSent: false,
      isCall: request.type === "call",
      uploadEnd: 0,
      status: "current",
      cancel: () => {
        if (this.attempts.delete(id) && attempt.socket?.readyState === WebSocket.OPEN) attempt.socket.send(JSON.stringify({ type: "cancel", id }));
      },
    };
    if (!this.socket && !this.tokenWait && this.reconnect === undefined) this.connect();
    this.attempts.set(id, attempt);
    if (this.isReady) this.write(attempt);
    return attempt;
  }

  close(): void {
    this.reset();
    this.tokenWait = undefined;
    this.draining.forEach((socket) => socket?.close());
    this.draining.clear();
  }

  private reset(): void {
    for (const timer of [this.heartbeat, this.reconnect, this.stable, this.download]) clearTimeout(timer);
    this.server = undefined;
    this.isBehind = false;
    const socket = this.socket;
    this.socket = undefined;
    if (!this.draining.has(socket)) socket?.close();
  }

  private write(attempt: SocketAttempt): void {
    // A closing socket discards messages, so the attempt waits for the next one.
    if (attempt.isSent || this.socket?.readyState !== WebSocket.OPEN) return;
    attempt.socket = this.socket;
    attempt.uploadEnd = Date.now() + byteLength(attempt.text) / UPLOAD_RATE;
    attempt.isSent = true;
    this.socket.send(attempt.text);
  }

  /** Gets the token first, because the server closes a socket that sends no `hello` within 5 s. */
  private connect(): void {
    // An earlier call of the token function stays valid, so the wait ends however slow the function is.
    const wait = (this.tokenWait ??= {});
    this.heartbeat = setTimeout(() => this.disconnect(undefined, backoff(1)), TOKEN_RETRY);
    authorization(this.options)
      .then((credentials) => {
        if (this.tokenWait !== wait) return;
        clearTimeout(this.reconnect);
        this.reconnect = undefined;
        this.open(credentials);
        this.tokenWait = undefined;
      })
      .catch((error: unknown) => {
        console.error(error);
        if (this.tokenWait === wait) this.disconnect(undefined, backoff(this.failures++));
      });
  }

  private open(credentials: string | undefined): void {
    const socket = new WebSocket(`${this.options.url.replace(/^http/, "ws")}/socket`);
    this.socket = socket;
    const drop = (code?: number): void => {
      if (this.socket === socket) return this.disconnect(code, backoff(this.failures++));
      if (!this.draining.delete(socket)) return;
      this.options.isTokenRefused ||= code === CLOSE_UNAUTHENTICATED;
      this.fail(Array.from(this.attempts).filter(([, attempt]) => attempt.socket === socket), false);
    };
    this.expectData();
    socket.binaryType = "arraybuffer";
    socket.onopen = () => {
      if (this.socket !== socket) return;
      socket.send(JSON.stringify({ type: "hello", protocol: PROTOCOL, fingerprint: this.options.fingerprint, authorization: credentials }));
      this.expectReady();
    };
    socket.onmessage = this.reader(socket);
    socket.onclose = ({ code, reason }) => {
      if (code === CLOSE_SHUTDOWN.code && reason === CLOSE_SHUTDOWN.reason) {
        this.forgetUnansweredCalls(socket);
        // The connection has worked, so this is no failure. A server that closes before `ready` still needs a backoff.
        if (this.socket === socket && this.server) return this.disconnect(code, backoff(0));
      }
      drop(code);
    };
    // Some runtimes report a failed handshake without a `close` event.
    socket.onerror = () => drop();
  }

  /** A server that shuts down has replied to every call that it has begun, and has discarded the rest. */
  private forgetUnansweredCalls(socket: WebSocket): void {
    for (const attempt of this.attempts.values()) {
      if (attempt.isCall && attempt.socket === socket) attempt.isSent = false;
    }
  }

  /** Acknowledges messages, and joins the binary parts of a large one. */
  private reader(socket: WebSocket): (event: { data: string | ArrayBuffer }) => void {
    const decoder = new TextDecoder();
    let parts = "";
    let unacknowledged = 0;
    return ({ data }) => {
      if (this.draining.has(socket)) {
        parts += typeof data === "string" ? data : decoder.decode(data, { stream: true });
        if (typeof data !== "string") return;
        const message = parseJson(parts) as Incoming & { id: number };
        parts = "";
        if (message.type === "result" || message.type === "error") message.isFromOldSocket = true;
        if (isLast(message)) this.dispatch(message);
      }
      if (this.socket !== socket) return;
      this.expectData();
      unacknowledged += typeof data === "string" ? byteLength(data) : data.byteLength;
      if (unacknowledged >= ACK_BYTES) {
        socket.send(JSON.stringify({ type: "ack", bytes: unacknowledged }));
        unacknowledged = 0;
      }
      if (typeof data !== "string") {
        // Neither a change nor a `stale` message can overtake this one.
        if (!parts) this.download = setTimeout(() => this.setBehind(true), STALE_AFTER);
        parts += decoder.decode(data, { stream: true });
        return;
      }
      const text = parts + data;
      parts = "";
      clearTimeout(this.download);
      this.dispatch(parseJson(text) as Incoming & { id: number });
      if (this.isBehind) this.setBehind(false);
    };
  }

  private expectReady(): void {
    clearTimeout(this.heartbeat);
    this.heartbeat = setTimeout(() => {
      // The server may need longer to authenticate.
      this.readyTimeout = Math.min(2 * this.readyTimeout, MAX_READY_TIMEOUT);
      this.disconnect(undefined, backoff(1));
    }, this.readyTimeout);
  }

  /** A browser hides ping frames, and may not notice a broken connection for minutes. */
  private expectData(): void {
    // The wait has served as the backoff.
    const giveUp = (): void => this.disconnect(undefined, backoff(1));
    const ping = (): void => {
      if (this.server) this.socket?.send(JSON.stringify({ type: "ping" }));
      // The ping may be behind a large request. The page is told at the usual time, but the upload may finish.
      const uploadEnd = Array.from(this.attempts.values()).reduce((latest, attempt) => Math.max(latest, attempt.uploadEnd), 0);
      const patience = this.server ? Math.max(PONG_TIMEOUT, uploadEnd + PING_AFTER - Date.now()) : PONG_TIMEOUT;
      this.heartbeat = setTimeout(() => {
        if (patience === PONG_TIMEOUT) return giveUp();
        this.heartbeat = setTimeout(giveUp, patience - PONG_TIMEOUT);
        this.setBehind(true);
      }, PONG_TIMEOUT);
    };
    clearTimeout(this.heartbeat);
    this.heartbeat = setTimeout(ping, PING_AFTER);
  }

  private dispatch(message: Ready | { type: "pong" } | { type: "closing" } | (Incoming & { id: number })): void {
    if (message.type === "ready") {
      this.server = message;
      this.readyTimeout = PING_AFTER + PONG_TIMEOUT;
      this.stable = setTimeout(() => (this.failures = 0), STABLE_AFTER);
      this.attempts.forEach((attempt) => this.write(attempt));
      this.setReady(true);
      if (message.outdated) notify(this.options.onOutdated);
    } else if (message.type === "closing") {
      this.draining.add(this.socket);
      this.disconnect(undefined, backoff(this.failures++));
    } else if (message.type !== "pong") {
      const attempt = this.attempts.get(message.id);
      if (!attempt) return;
      attempt.uploadEnd = 0;
      if (message.type === "stale" || message.type === "current") attempt.status = message.type;
      if (message.type === "error") message.isOutdated = this.server?.outdated === true;
      if (isLast(message)) this.attempts.delete(message.id);
      attempt.receive(message);
    }
  }

  private disconnect(code: number | undefined, delay: number): void {
    this.options.isTokenRefused ||= code === CLOSE_UNAUTHENTICATED;
    // After `ready`, the code means that the token has expired, and a new one may be accepted.
    const isRefused = code === CLOSE_UNAUTHENTICATED && !this.server;
    this.reset();
    this.reconnect = setTimeout(() => {
      this.reconnect = undefined;
      if (this.attempts.size > 0) this.connect();
      else this.tokenWait = undefined;
    }, delay);
    const attempts = Array.from(this.attempts).filter(([, attempt]) => !(attempt.isCall && this.draining.has(attempt.socket)));
    this.setReady(false);
    // Unsent attempts fail too, so that the retries keep their order.
    this.fail(attempts, isRefused);
  }

  private fail(attempts: [number, SocketAttempt][], isRefused: boolean): void {
    for (const [id, attempt] of attempts) {
      const problem = isRefused
        ? problemOf("unauthenticated", 401, "the credentials were refused")
        : noReply(attempt.isSent, "the WebSocket is disconnected");
      this.dispatch({ type: "error", id, problem, isDisconnect: true });
    }
  }

  private setBehind(isBehind: boolean): void {
    this.isBehind = isBehind;
    this.attempts.forEach((attempt) => attempt.receive({ type: isBehind ? "stale" : attempt.status }));
  }

  private setReady(isReady: boolean): void {
    if (this.isReady === isReady) return;
    this.isReady = isReady;
    notify(() => this.options.onConnection?.(isReady));
  }
}

/** The successive attempts at one call or subscription. */
class Retrier {
  attempt: Attempt | undefined;
  failures = 0;
  private readonly start: () => Attempt;
  private timer: Timer | undefined;

  constructor(start: () => Attempt) {
    this.start = start;
    this.attempt = start();
  }

  retry({ isDisconnect = false, retryAfter = 0 }: Partial<Failure> = {}): void {
    // The socket has its own backoff.
    this.attempt = isDisconnect ? this.start() : undefined;
    if (!isDisconnect) this.timer = setTimeout(() => (this.attempt = this.start()), Math.min(retryAfter + backoff(this.failures++), MAX_TIMER));
  }

  stop(): void {
    clearTimeout(this.timer);
    this.attempt?.cancel();
  }
}

/** The recent outcomes of one class of calls. */
interface Usage {
  refusals: number;
  /** Set while the class is throttled. */
  credits?: { balance: number; refilled: number };
}

/**
 * Holds calls back while the server refuses many of them. Each spends a credit, and a reply returns 1.1.
 * A grain that refuses calls gets its own class, so that it does not slow down the others.
 */
class Throttle {
  private readonly classes = new Map<string, Usage>();
  private periodStart = 0;

  send(request: Outgoing, start: (receive: Receive) => Attempt, receive: Receive): Attempt {
    const shared = JSON.stringify([request.kind, request.method]);
    const own = shared + request.key;
    const credits = this.find(own, shared)?.credits;
    if (credits) {
      credits.balance += Math.abs(Date.now() - credits.refilled) * THROTTLE_PROBES;
      credits.refilled = Date.now();
      if (credits.balance < 1) {
        const timer = setTimeout(() => receive({ type: "error", problem: problemOf("overloaded", 503, "the server is overloaded") }), 0);
        return { isSent: false, cancel: () => clearTimeout(timer) };
      }
      credits.balance--;
    }
    return start((message) => {
      const current = this.find(own, shared)?.credits;
      if (message.type === "error" && codeOf(message.problem) === "overloaded") this.noteRefusal(own, shared);
      else if (current) current.balance += 1.1;
      receive(message);
    });
  }

  private noteRefusal(own: string, shared: string): void {
    const name = this.classes.has(own) || this.classes.size < THROTTLE_CLASSES ? own : shared;
    const usage = this.classes.get(name) ?? { refusals: 0 };
    this.classes.set(name, usage);
    if (++usage.refusals >= THROTTLE_REFUSALS) usage.credits ??= { balance: 0, refilled: Date.now() };
  }

  private find(own: string, shared: string): Usage | undefined {
    const age = Math.abs(Date.now() - this.periodStart);
    if (age >= THROTTLE_PERIOD) {
      this.periodStart = Date.now();
      for (const [name, usage] of this.classes) {
        if (usage.refusals === 0 || age >= 2 * THROTTLE_PERIOD) this.classes.delete(name);
        if (usage.refusals < THROTTLE_REFUSALS) delete usage.credits;
        usage.refusals = 0;
      }
    }
    return this.classes.get(own) ?? this.classes.get(shared);
  }
}

/** What the current attempt at a subscription has received. */
interface Progress {
  isOpen?: boolean;
  isBehind?: boolean;
  hasResult?: boolean;
  /** The base of a view's next patch. */
  json?: unknown;
  unreadable?: AktError<never>;
}

/** Calls `onStale` only for changes. An error lasts until the subscription is current. */
class Staleness {
  private isStale = true;
  private code: string | undefined;
  private callback: SubscribeOptions["onStale"];

  constructor(callback: SubscribeOptions["onStale"]) {
    this.callback = callback ?? ((_, error) => error && console.error(error));
  }

  report(isStale: boolean, error?: AktError<never>): void {
    if (isStale === this.isStale && (!error || error.code === this.code)) return;
    this.isStale = isStale;
    this.code = error?.code;
    notify(() => this.callback?.(isStale, error));
  }

  stop(): void {
    this.callback = undefined;
  }
}

/** Starts a subscription for `createStore`. */
type Watch = (listener: Listener, options: SubscribeOptions<unknown>) => Unsubscribe;

function createStore(watch: Watch): ViewStore<unknown> {
  const listeners = new Set<() => void>();
  let snapshot: Snapshot<unknown> = { value: undefined, error: undefined, isStale: true };
  let stop: Unsubscribe | undefined;
  let rejection: AktError<never> | undefined;
  const update = (changes: Partial<Snapshot<unknown>>): void => {
    snapshot = { ...snapshot, ...changes };
    for (const listener of Array.from(listeners)) {
      if (listeners.has(listener)) notify(listener);
    }
  };
  const show = (value: unknown, error?: AktError<never>): void => {
    rejection = error;
    update({ value, error });
  };
  const onError = (error: unknown): void => update({ value: undefined, error: error as AktError<never>, isStale: true });
  const start = (): void => {
    try {
      stop = watch((value) => show(value), {
        onError,
        onRejected: (error) => show(undefined, error),
        onStale: (isStale, error) => update({ isStale, error: error ?? rejection }),
      });
    } catch (error) {
      onError(error);
    }
  };
  const store: ViewStore<unknown> = {
    getSnapshot: () => snapshot,
    subscribe(listener) {
      // The reference to `store` keeps it in the session's weak cache.
      const report = (): void => listener(store.getSnapshot());
      if (listeners.size === 0) start();
      listeners.add(report);
      notify(report);
      return () => {
        if (!listeners.delete(report) || listeners.size > 0) return;
        stop?.();
        update({ isStale: true, error: rejection });
      };
    },
  };
  return store;
}

/**
 * Creates an outbox that keeps its entries in `storage` under `name`, so that they outlast a reload.
 * `send` must pass `options` to its call, which then takes effect once however often it is retried.
 */
export function createOutbox<T>(storage: OutboxStorage, name: string, send: (value: T, options: CallOptions) => Promise<unknown>): Outbox<T> {
  const listeners = new Set<() => void>();
  const stored = JSON.parse(storage.getItem(name) ?? "[]") as [string, T][];
  let entries: readonly OutboxEntry<T>[] = stored.map(([key, value]) => ({ key, value, hasFailed: true }));
  let isSending = false;
  const save = (all: readonly OutboxEntry<T>[]): void => storage.setItem(name, JSON.stringify(all.map(({ key, value }) => [key, value])));
  const update = (all: readonly OutboxEntry<T>[]): void => {
    entries = all;
    for (const listener of Array.from(listeners)) {
      if (listeners.has(listener)) notify(listener);
    }
    void sendNext();
  };
  const remove = (key: string): void => {
    const rest = entries.filter((entry) => entry.key !== key);
    notify(() => save(rest));
    update(rest);
  };
  const sendNext = async (): Promise<void> => {
    const next = entries.find((entry) => !entry.hasFailed);
    if (isSending || !next) return;
    isSending = true;
    try {
      await send(next.value, { idempotencyKey: next.key });
    } catch (error) {
      isSending = false;
      // The waiting entries fail too, so that none overtakes this one.
      return update(entries.map((entry) => ({ ...entry, hasFailed: true, ...(entry === next && { error }) })));
    }
    isSending = false;
    remove(next.key);
  };
  return {
    add(value) {
      const all = [...entries, { key: randomKey(), value, hasFailed: false }];
      // If the storage refuses the value, the caller still has it.
      save(all);
      update(all);
    },
    retry: (key) => update(entries.map((entry) => (entry.key === key && entry.hasFailed ? { key, value: entry.value, hasFailed: false } : entry))),
    discard(key) {
      if (entries.some((entry) => entry.key === key && entry.hasFailed)) remove(key);
    },
    getSnapshot: () => entries,
    subscribe(listener) {
      const report = (): void => listener(entries);
      listeners.add(report);
      notify(report);
      return () => void listeners.delete(report);
    },
  };
}

/** Implements calls and subscriptions over either transport. */
class Session {
  private readonly schema: Schema;
  private readonly options: TransportOptions;
  private readonly socket: Socket | undefined;
  /** Each function stops a pending call or a subscription. */
  private readonly pending = new Set<(reason: unknown) => void>();
  private readonly stores = new Map<string, WeakRef<ViewStore<unknown>>>();
  private readonly unusedStores = new FinalizationRegistry<string>((name) => {
    if (!this.stores.get(name)?.deref()) this.stores.delete(name);
  });
  private readonly throttle = new Throttle();
  private closed: AktError | undefined;

  constructor(schema: Schema, options: Options) {
    const page = (globalThis as { location?: { href: string } }).location;
    this.schema = schema;
    const url = new URL(options.url, page?.href).href.replace(/\/+$/, "");
    const onOutdated = (): void => {
      delete this.options.onOutdated;
      options.onOutdated?.();
    };
    this.options = { ...options, url, fingerprint: schema.fingerprint, isTokenRefused: false, onOutdated };
    this.socket = whyNoSocket(schema, options) ? undefined : new Socket(this.options);
  }

  close(): void {
    this.closed = new AktError(problemOf("closed", 0, "the client is closed"));
    this.socket?.close();
    this.pending.forEach((stop) => stop(this.closed));
  }

  async post(path: string, input: unknown, options: CallOptions = {}): Promise<Result<unknown, unknown>> {
    const url = new URL(path, `${this.options.url}/`).href;
    const request = { input: structuredClone(input), idempotency_key: keyOf("with-key", options) };
    const route = { verb: "POST", repeat: "with-key", timeout: 0, error: "json" } as const;
    return this.complete(route, options, (receive) => sendHttp(this.options, url, route, request, receive));
  }

  async call(kind: Kind, key: string, route: Route, input: unknown, options: CallOptions = {}): Promise<unknown> {
    const request = this.request("call", kind, key, route, input);
    request.idempotency_key = keyOf(route.repeat, options);
    const send = this.sender(route, request);
    let isFromOldSocket = false;
    const result = await this.complete(route, options, (receive) =>
      this.throttle.send(request, send, (message) => {
        isFromOldSocket = "isFromOldSocket" in message;
        receive(message);
      }),
    );
    const socket = this.socket;
    if (socket?.isConnected && (isFromOldSocket || !fitsSocket(request))) {
      // The socket has not seen this call. The call has succeeded, whatever happens to the views.
      // A failure is not retried, because the next connection reads its views anew.
      const sync = (receive: Receive): Attempt =>
        socket.send({ ...request, type: "sync", input: undefined, idempotency_key: undefined }, (message) => {
          if (isLast(message)) receive({ type: "result", value: null });
        });
      await this.complete(route, options, sync).catch(() => {});
    }
    return this.reply(route, result);
  }

  /** A component calls this on each render, and would subscribe again if it got another store. */
  store(kind: Kind, key: string, route: Route, input: unknown): ViewStore<unknown> {
    const request = this.request("subscribe", kind, key, route, input);
    const name = JSON.stringify(request);
    let store = this.stores.get(name)?.deref();
    if (!store) {
      store = createStore((listener, options) => this.subscribe(route, request, listener, options));
      this.stores.set(name, new WeakRef(store));
      this.unusedStores.register(store, name);
    }
    return store;
  }

  subscribe(route: Route, request: Outgoing, listener: Listener, options: SubscribeOptions<unknown> = {}): Unsubscribe {
    if (this.closed) throw this.closed;
    const send = this.sender(route, request);
    const staleness = new Staleness(options.onStale);
    let wasOpen = false;
    let refusals = 0;
    let internalErrors = 0;
    let progress: Progress = {};
    const stop = (): void => {
      retrier.stop();
      staleness.stop();
      this.pending.delete(close);
    };
    const close = (): void => {
      staleness.report(true);
      stop();
    };
    const fail = (failure: Failure): void => {
      const problem = failure.problem;
      const mayRepeat = route.repeat === "always" || (!wasOpen && hadNoEffect(problem));
      const mayEndLater =
        mayEndWithDeploy(route, failure, progress.isOpen === true) ||
        (codeOf(problem) === "internal" && route.mode !== "stream" && ++internalErrors <= INTERNAL_RETRIES);
      // Without `onStale`, only `onError` can tell the page of a logout.
      const awaitsToken = needsNewToken(this.options, problem) && (options.onStale !== undefined || ++refusals === 1);
      progress = {};
      if (mayRepeat && (isTransient(problem) || awaitsToken || mayEndLater)) {
        retrier.retry(mayEndLater ? { retryAfter: SLOW_RETRY } : failure);
        return staleness.report(true, isTransient(problem) ? undefined : new AktError<never>(problem));
      }
      staleness.report(true);
      if (!this.pending.has(close)) return;
      stop();
      notify(() => (options.onError ?? console.error)(new AktError(problem, this.decode(route.error, problem.error))));
    };
    const receive: Receive = (message) => {
      if (message.type === "error") return fail(message);
      if (message.type === "subscribed") {
        progress.isOpen = true;
        refusals = 0;
        if (wasOpen && route.mode === "broadcast") notify(options.onGap);
        wasOpen = true;
        if (this.pending.has(close)) notify(options.onOpen);
      } else if (message.type === "item") {
        retrier.failures = 0;
        internalErrors = 0;
        const id = message.event_id;
        request.last_event_id = id;
        if (route.mode === "view") this.showResult(route, message, progress, listener, options);
        else notify(() => listener(this.decode(route.output, message.value), id === undefined ? undefined : BigInt(id)));
      } else if (message.type === "stale" || message.type === "current") {
        progress.isBehind = message.type === "stale";
      } else if (message.type === "gap") {
        request.last_event_id = message.last;
        notify(options.onGap);
      } else if (message.type === "end") {
        stop();
        notify(options.onEnd);
      }
      const hasStarted = route.mode === "view" ? progress.hasResult : progress.isOpen;
      staleness.report(!hasStarted || progress.isBehind === true, progress.unreadable);
    };
    const retrier: Retrier = new Retrier(() => send(receive));
    this.pending.add(close);
    return stop;
  }

  private showResult(route: Route, item: Incoming & { type: "item" }, progress: Progress, listener: Listener, options: SubscribeOptions<unknown>): void {
    const { problem, patch } = item;
    progress.hasResult = true;
    delete progress.unreadable;
    if (problem && codeOf(problem) !== "handler-error") return notify(() => (options.onRejected ?? console.error)(new AktError<never>(problem)));
    try {
      if (!patch) progress.json = item.value;
      for (const operation of patch ?? []) progress.json = applyAt(progress.json, operation.path.split("/").slice(1), operation);
      // The page may change its copy.
      const result = this.reply(route, problem ? { ok: false, error: problem.error } : { ok: true, value: sortedCopy(progress.json) });
      notify(() => listener(result));
    } catch (error) {
      progress.hasResult = false;
      progress.unreadable = new AktError<never>(problemOf("unreadable-reply", 0, (error as Error).message));
    }
  }

  /** Repeats a call until it has an outcome, or another attempt would be unsafe or too late. */
  private complete(route: Pick<Route, "repeat" | "timeout" | "error">, options: CallOptions, send: (receive: Receive) => Attempt): Promise<Result<unknown, unknown>> {
    return new Promise((resolve, reject) => {
      if (this.closed) throw this.closed;
      options.signal?.throwIfAborted();
      const isRepeatable = route.repeat === "always" || (route.repeat === "with-key" && options.idempotencyKey !== null);
      let mayHaveRun = false;
      let refusals = 0;
      let reason = "the call timed out";
      const finish = (): void => {
        retrier.stop();
        clearTimeout(deadline);
        this.pending.delete(fail);
        options.signal?.removeEventListener("abort", abort);
      };
      const fail = (error: unknown): void => {
        finish();
        reject(error);
      };
      const succeed = (result: Result<unknown, unknown>): void => {
        finish();
        resolve(result);
      };
      const abort = (): void => fail(options.signal?.reason);
      const expire = (): void => fail(new AktError(noReply(mayHaveRun || retrier.attempt?.isSent === true, reason), undefined, mayHaveRun));
      const timeout = Math.min(options.timeout ?? Math.max(CALL_TIMEOUT, 2 * route.timeout), MAX_TIMER);
      const receive: Receive = (message) => {
        if (message.type === "result") return succeed({ ok: true, value: message.value });
        if (message.type === "pending") {
          // A saga may run for days, so by default only an unreachable server ends the wait.
          if (options.timeout === undefined) {
            clearTimeout(deadline);
            deadline = setTimeout(expire, timeout);
          }
          retrier.failures = 0;
          return retrier.retry();
        }
        if (message.type !== "error") return;
        const problem = message.problem;
        if (codeOf(problem) === "handler-error" && route.error !== null) return succeed({ ok: false, error: problem.error });
        const mayHaveRunEarlier = mayHaveRun;
        mayHaveRun ||= !hadNoEffect(problem);
        const maySucceed = isTransient(problem) || (needsNewToken(this.options, problem) && ++refusals === 1);
        if (!maySucceed || (mayHaveRun && !isRepeatable)) return fail(new AktError(problem, undefined, mayHaveRunEarlier));
        reason = `the call timed out; last error: ${problem.detail ?? problem.title}`;
        retrier.retry(message);
      };
      const lastAttempt = hasRetryKey(route.repeat, options) ? Date.now() + RETRY_KEY_TIME : Infinity;
      const retrier: Retrier = new Retrier(() => {
        // Timers stand still while a device sleeps, so the deadline alone does not end the retries in time.
        if (Date.now() <= lastAttempt) return send(receive);
        const timer = setTimeout(expire, 0);
        return { isSent: false, cancel: () => clearTimeout(timer) };
      });
      let deadline = setTimeout(expire, timeout);
      this.pending.add(fail);
      options.signal?.addEventListener("abort", abort);
    });
  }

  request(type: Outgoing["type"], kind: Kind, key: string, route: Route, input: unknown): Outgoing {
    const json = convert(this.schema, "encode", route.input, input === undefined ? {} : input);
    // Retries must send the same arguments, even if the caller changes its objects.
    return { type, kind: kind.name, key, method: route.method, versions: route.versions || undefined, input: JSON.parse(JSON.stringify(json)) };
  }

  /** Chooses the transport for all attempts at a request. */
  private sender(route: Route, request: Outgoing): (receive: Receive) => Attempt {
    // This throws for a lone surrogate, for which the server would close the socket.
    const key = encodeURIComponent(request.key);
    const socket = this.socket;
    if (socket && fitsSocket(request)) return (receive) => socket.send(request, receive);
    if (request.type === "subscribe" && route.mode !== "stream") {
      if (socket) throw new AktError(problemOf("too-large", 413, "the arguments exceed the size of a WebSocket message"));
      throw new AktError(problemOf("no-websocket", 0, `views and broadcasts need a WebSocket, but ${whyNoSocket(this.schema, this.options)}`));
    }
    const isInQuery = this.schema.hasQueryKeys || request.key.includes("/");
    // `fetch` or a proxy would remove the segment, and so request another route.
    if (!isInQuery && ["", ".", ".."].includes(key)) {
      throw new AktError({ ...problemOf("invalid-input", 400, `the key "${key}" cannot be a path segment`), field: "key" });
    }
    const method = route.method.split("/").map(encodeURIComponent).join("/");
    const path = isInQuery ? `-/-/${method}?akt-key=${key}` : `${key}/${method}`;
    const versions = request.versions ? `${isInQuery ? "&" : "?"}akt-versions=${request.versions}` : "";
    const url = `${this.options.url}/${encodeURIComponent(request.kind)}/${path}${versions}`;
    return (receive) => {
      // This is the only argument that a `GET` route has.
      const start = route.verb === "GET" ? (request.input as Partial<Outgoing>).last_event_id : undefined;
      return sendHttp(this.options, url, route, { ...request, last_event_id: request.last_event_id ?? start }, receive);
    };
  }

  private decode(shape: Shape | null, value: unknown): unknown {
    return convert(this.schema, "decode", shape ?? undefined, value);
  }

  private reply(route: Route, result: Result<unknown, unknown>): unknown {
    if (!result.ok) return { ok: false, error: this.decode(route.error, result.error) };
    const value = this.decode(route.output, result.value);
    return route.error === null ? value : { ok: true, value };
  }
}

/** @internal Builds the object that the generated declarations describe. */
export function createClient(schema: Schema, options: Options): BaseClient {
  const session = new Session(schema, options);
  const method = (kind: Kind, key: string, route: Route): unknown => {
    const call = (input: unknown, settings?: CallOptions): Promise<unknown> => session.call(kind, key, route, input, settings);
    const watch = (input: unknown, listener: Listener, settings?: SubscribeOptions<unknown>): Unsubscribe =>
      session.subscribe(route, session.request("subscribe", kind, key, route, input), listener, settings);
    const store = (input: unknown): ViewStore<unknown> => session.store(kind, key, route, input);
    if (route.mode === "broadcast") return watch.bind(undefined, {});
    if (route.mode === "stream") return watch;
    return route.mode === "view" ? Object.assign(call, { watch, store }) : call;
  };
  const reference = (kind: Kind, key: unknown): unknown => {
    const fields: unknown[] | undefined = kind.hasCompoundKey && Array.isArray(key) ? key : undefined;
    // Otherwise, all callers with this mistake would share the grain "undefined".
    if ((fields ?? [key]).some((field) => field === undefined || typeof field === "object")) throw new TypeError(`${kind.name} needs a key`);
    const text = fields?.map((field) => String(field).replaceAll("%", "%25").replaceAll("/", "%2F")).join("/") ?? String(key);
    return Object.fromEntries(kind.routes.map((route) => [route.property, method(kind, text, route)]));
  };
  return {
    ...Object.fromEntries(schema.kinds.map((kind) => [kind.property, (key: unknown) => reference(kind, key)])),
    post: (url, body, settings) => session.post(url, body, settings),
    close: () => session.close(),
  };
}
