/** The outcome of a handler that returns a `Result`. */
export type Result<T, E> = { ok: true; value: T } | { ok: false; error: E };

/** The settings of a client. */
export interface Options {
  /** Where the API is served. In a browser, it may be relative to the page. */
  url: string;
  /** A bearer token. A function is called for each connection and HTTP request. */
  token?: string | (() => string | undefined | Promise<string | undefined>);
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
  /** The time limit for all attempts together, in milliseconds. */
  timeout?: number;
}

/** The optional callbacks of a subscription. */
export interface SubscribeOptions<E = never> {
  /** Called when the subscription has failed and will not be retried. Defaults to `console.error`. */
  onError?: (error: AktError<E>) => void;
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

/** The methods that every client has. */
export interface BaseClient {
  /** Posts JSON to a hand-written route, with retries. The route must honor `Idempotency-Key`. */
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
  | { variants: Member[] };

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
}

/** A request in the WebSocket's format, without its ID. */
interface Outgoing {
  type: "call" | "subscribe";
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
  | { type: "result"; value: unknown }
  | { type: "pending" | "subscribed" | "end" }
  | { type: "item"; value?: unknown; event_id?: string | undefined; problem?: Problem }
  | { type: "gap"; last?: string }
  | { type: "error"; problem: Problem; isDisconnect?: boolean };

type Receive = (message: Incoming) => void;
type Listener = (value: unknown, id?: bigint) => void;
type Timer = ReturnType<typeof setTimeout>;

/** One attempt at a request. It gets no message before it is returned, or after it is canceled. */
interface Attempt {
  isSent: boolean;
  cancel(): void;
}

const CALL_TIMEOUT = 30_000;
const MAX_TIMER = 2 ** 31 - 1;
const FIRST_BACKOFF = 200;
const MAX_BACKOFF = 5_000;
const PING_INTERVAL = 10_000;
const MAX_PING_INTERVAL = 160_000;
/** Three of the server's keep-alive intervals. */
const HTTP_SILENCE = 45_000;
/** The server's limit for a message, less the space for its ID. */
const MESSAGE_BYTES = 65_536 - 32;
const CLOSE_UNAUTHENTICATED = 4401;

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
  return ["not-delivered", "overloaded"].includes(codeOf(problem));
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

function keyOf(repeat: Route["repeat"], options: CallOptions): string | undefined {
  if (options.idempotencyKey === null) return undefined;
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

async function authorization(options: Options): Promise<string | undefined> {
  const token = typeof options.token === "function" ? await options.token() : options.token;
  return token ? `Bearer ${token}` : undefined;
}

function encodeScalar(shape: string, value: unknown): unknown {
  if (shape === "bigint" && typeof value === "bigint") return String(value);
  // `JSON.stringify` would write `null`, which an `Option` accepts.
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  if (value instanceof Uint8Array) return btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join(""));
  return value;
}

function unreadable(reason: string): never {
  throw new AktError(problemOf("unreadable-reply", 0, `${reason}; the server has other types than this client`));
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
  const isWide = shape === "number" && typeof value === "string" && /^-?\d+$/.test(value);
  if (isWide && !Number.isSafeInteger(Number(value))) unreadable("an integer exceeds 53 bits");
  if (shape === "bytes" && typeof value !== "string") unreadable("expected bytes");
  if (shape === "bigint") return BigInt(value as string);
  // The keys of maps and non-finite numbers arrive as strings.
  if (shape === "number") return Number(value);
  if (shape === "bytes") return Uint8Array.from(atob(value as string), (char) => char.charCodeAt(0));
  return value;
}

/** Converts a value to or from JSON. Unknown fields and variants pass unchanged, since the server may be newer. */
function convert(schema: Schema, direction: "encode" | "decode", shape: Shape | undefined, value: unknown): unknown {
  const inner = (part: Shape | undefined, content: unknown): unknown => convert(schema, direction, part, content);
  if (shape === undefined || value === undefined || value === null) return value;
  if (typeof shape === "number") return inner(schema.messages[shape], value);
  if (typeof shape === "string") return direction === "encode" ? encodeScalar(shape, value) : decodeScalar(shape, value);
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

async function readProblem(response: Response): Promise<Problem> {
  const body = await response.text();
  if (response.headers.get("content-type")?.startsWith("application/problem+json")) {
    return { type: "http-error", title: "", status: response.status, ...(JSON.parse(body) as Partial<Problem>) };
  }
  // A proxy may have forwarded the request before it failed.
  const reason = `the response has the status ${response.status}`;
  return [502, 503, 504].includes(response.status) ? noReply(true, reason) : problemOf("http-error", response.status, reason);
}

function parseEvent(text: string): Incoming | undefined {
  const lines = text.split("\n");
  const field = (name: string): string | undefined => lines.find((line) => line.startsWith(name))?.slice(name.length).trim();
  const data = field("data:");
  if (data === undefined) return undefined;
  const value: unknown = JSON.parse(data);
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
    if (request.type && fingerprint && fingerprint !== options.fingerprint) notify(options.onOutdated);
    if (!response.ok) return deliver({ type: "error", problem: await readProblem(response) });
    if (request.type === "subscribe" && response.body) {
      deliver({ type: "subscribed" });
      return readEvents(response.body, deliver, expectData);
    }
    if (response.status === 202 && route.verb === "GET") return deliver({ type: "pending" });
    deliver({ type: "result", value: JSON.parse((await response.text()) || "null") });
  };
  expectData();
  exchange().catch(fail);
  return attempt;
}

interface SocketAttempt extends Attempt {
  text: string;
  receive: Receive;
}

/** A WebSocket that connects, or reconnects, whenever it has a request. */
class Socket {
  private readonly options: TransportOptions;
  private readonly attempts = new Map<number, SocketAttempt>();
  private socket: WebSocket | undefined;
  private lastId = 0;
  private pingInterval = PING_INTERVAL;
  private failures = 0;
  /** Undefined until the first connection has succeeded or failed. */
  private isReady: boolean | undefined;
  private heartbeat: Timer | undefined;
  private reconnect: Timer | undefined;

  constructor(options: TransportOptions) {
    this.options = options;
  }

  send(request: Outgoing, receive: Receive): Attempt {
    do this.lastId = (this.lastId + 1) >>> 0;
    while (this.attempts.has(this.lastId));
    const id = this.lastId;
    const attempt: SocketAttempt = {
      text: JSON.stringify({ ...request, id }),
      receive,
      isSent: false,
      cancel: () => {
        if (this.attempts.delete(id) && this.isReady) this.socket?.send(JSON.stringify({ type: "cancel", id }));
      },
    };
    if (!this.socket && this.reconnect === undefined) this.connect();
    this.attempts.set(id, attempt);
    if (this.isReady) this.write(attempt);
    return attempt;
  }

  close(): void {
    clearTimeout(this.heartbeat);
    clearTimeout(this.reconnect);
    const socket = this.socket;
    this.socket = undefined;
    socket?.close();
  }

  private write(attempt: SocketAttempt): void {
    // A closing socket discards messages, so the attempt waits for the next one.
    if (this.socket?.readyState !== WebSocket.OPEN) return;
    attempt.isSent = true;
    this.socket.send(attempt.text);
  }

  private connect(): void {
    const socket = new WebSocket(`${this.options.url.replace(/^http/, "ws")}/socket`);
    this.socket = socket;
    let isAlive = false;
    const drop = (code?: number): void => {
      if (this.socket === socket) this.disconnect(code);
    };
    // A browser hides ping frames, and may not notice a broken connection for minutes.
    const check = (): void => {
      if (!isAlive) {
        // The pong may be behind a large message on a slow link.
        if (socket.readyState === WebSocket.OPEN) this.pingInterval = Math.min(2 * this.pingInterval, MAX_PING_INTERVAL);
        return drop();
      }
      isAlive = false;
      // Only a connection that has lasted resets the backoff.
      this.failures = 0;
      socket.send(JSON.stringify({ type: "ping" }));
      this.heartbeat = setTimeout(check, this.pingInterval);
    };
    this.heartbeat = setTimeout(check, this.pingInterval);
    socket.onopen = () => {
      authorization(this.options)
        .then((credentials) => socket.send(JSON.stringify({ type: "hello", authorization: credentials, fingerprint: this.options.fingerprint })))
        .catch((error: unknown) => {
          console.error(error);
          drop();
        });
    };
    socket.onmessage = (event) => {
      isAlive = true;
      if (this.socket === socket) this.dispatch(JSON.parse(event.data as string));
    };
    socket.onclose = (event) => drop(event.code);
    // Some runtimes report a failed handshake without a `close` event.
    socket.onerror = () => drop();
  }

  private dispatch(message: { type: "ready"; outdated?: boolean } | (Incoming & { id: number })): void {
    if (message.type === "ready") {
      this.attempts.forEach((attempt) => this.write(attempt));
      this.setReady(true);
      if (message.outdated) notify(this.options.onOutdated);
      return;
    }
    const attempt = this.attempts.get(message.id);
    if (isLast(message)) this.attempts.delete(message.id);
    attempt?.receive(message);
  }

  private disconnect(code: number | undefined): void {
    // After `ready`, the code means that the token has expired, and a new one may be accepted.
    const isRefused = code === CLOSE_UNAUTHENTICATED && !this.isReady;
    this.close();
    this.reconnect = setTimeout(() => {
      this.reconnect = undefined;
      if (this.attempts.size > 0) this.connect();
    }, backoff(this.failures++));
    const attempts = Array.from(this.attempts);
    this.setReady(false);
    // Unsent attempts fail too, so that the retries keep their order.
    for (const [id, attempt] of attempts) {
      const problem = isRefused
        ? problemOf("unauthenticated", 401, "the credentials were refused")
        : noReply(attempt.isSent, "the WebSocket is disconnected");
      this.dispatch({ type: "error", id, problem, isDisconnect: true });
    }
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

  retry(isDisconnect = false): void {
    // The socket has its own backoff.
    this.attempt = isDisconnect ? this.start() : undefined;
    if (!isDisconnect) this.timer = setTimeout(() => (this.attempt = this.start()), backoff(this.failures++));
  }

  stop(): void {
    clearTimeout(this.timer);
    this.attempt?.cancel();
  }
}

/** Implements calls and subscriptions over either transport. */
class Session {
  private readonly schema: Schema;
  private readonly options: TransportOptions;
  private readonly socket: Socket | undefined;
  /** Each function stops a pending call or a subscription. */
  private readonly pending = new Set<(reason: unknown) => void>();
  private closed: AktError | undefined;

  constructor(schema: Schema, options: Options) {
    const page = (globalThis as { location?: { href: string } }).location;
    this.schema = schema;
    const url = new URL(options.url, page?.href).href.replace(/\/+$/, "");
    const onOutdated = (): void => {
      delete this.options.onOutdated;
      options.onOutdated?.();
    };
    this.options = { ...options, url, fingerprint: schema.fingerprint, onOutdated };
    const hasSocket = schema.hasWebSocket && options.websocket !== false && typeof WebSocket !== "undefined";
    this.socket = hasSocket ? new Socket(this.options) : undefined;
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
    return this.reply(route, await this.complete(route, options, this.sender(route, request)));
  }

  subscribe(kind: Kind, key: string, route: Route, input: unknown, listener: Listener, options: SubscribeOptions<unknown> = {}): Unsubscribe {
    if (this.closed) throw this.closed;
    const request = this.request("subscribe", kind, key, route, input);
    const send = this.sender(route, request);
    let wasOpen = false;
    const stop = (): void => {
      retrier.stop();
      this.pending.delete(stop);
    };
    const receive: Receive = (message) => {
      if (message.type === "subscribed") {
        if (wasOpen && route.mode === "broadcast") notify(options.onGap);
        wasOpen = true;
        if (this.pending.has(stop)) notify(options.onOpen);
      } else if (message.type === "item") {
        retrier.failures = 0;
        request.last_event_id = message.event_id;
        const { problem, value, event_id: id } = message;
        notify(() => {
          if (problem && codeOf(problem) !== "handler-error") (options.onRejected ?? console.error)(new AktError<never>(problem));
          else if (route.mode === "view") listener(this.reply(route, problem ? { ok: false, error: problem.error } : { ok: true, value }));
          else listener(this.decode(route.output, value), id === undefined ? undefined : BigInt(id));
        });
      } else if (message.type === "gap") {
        request.last_event_id = message.last;
        notify(options.onGap);
      } else if (message.type === "end") {
        stop();
        notify(options.onEnd);
      } else if (message.type === "error") {
        const problem = message.problem;
        const mayRepeat = route.repeat === "always" || (!wasOpen && hadNoEffect(problem));
        if (isTransient(problem) && mayRepeat) return retrier.retry(message.isDisconnect);
        stop();
        notify(() => (options.onError ?? console.error)(new AktError(problem, this.decode(route.error, problem.error))));
      }
    };
    const retrier: Retrier = new Retrier(() => send(receive));
    this.pending.add(stop);
    return stop;
  }

  /** Repeats a call until it has an outcome, or another attempt would be unsafe or too late. */
  private complete(route: Pick<Route, "repeat" | "timeout" | "error">, options: CallOptions, send: (receive: Receive) => Attempt): Promise<Result<unknown, unknown>> {
    return new Promise((resolve, reject) => {
      if (this.closed) throw this.closed;
      options.signal?.throwIfAborted();
      const isRepeatable = route.repeat === "always" || (route.repeat === "with-key" && options.idempotencyKey !== null);
      let mayHaveRun = false;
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
        if (!isTransient(problem) || (mayHaveRun && !isRepeatable)) return fail(new AktError(problem, undefined, mayHaveRunEarlier));
        reason = `the call timed out; last error: ${problem.detail ?? problem.title}`;
        retrier.retry(message.isDisconnect);
      };
      const retrier: Retrier = new Retrier(() => send(receive));
      let deadline = setTimeout(expire, timeout);
      this.pending.add(fail);
      options.signal?.addEventListener("abort", abort);
    });
  }

  private request(type: Outgoing["type"], kind: Kind, key: string, route: Route, input: unknown): Outgoing {
    const json = convert(this.schema, "encode", route.input, input === undefined ? {} : input);
    // Retries must send the same arguments, even if the caller changes its objects.
    return { type, kind: kind.name, key, method: route.method, versions: route.versions || undefined, input: JSON.parse(JSON.stringify(json)) };
  }

  /** Chooses the transport for all attempts at a request. */
  private sender(route: Route, request: Outgoing): (receive: Receive) => Attempt {
    // This throws for a lone surrogate, for which the server would close the socket.
    const key = encodeURIComponent(request.key);
    const socket = this.socket;
    const largest = JSON.stringify({ ...request, last_event_id: String(2n ** 64n) });
    if (socket && new TextEncoder().encode(largest).length <= MESSAGE_BYTES) return (receive) => socket.send(request, receive);
    if (request.type === "subscribe" && route.mode !== "stream") {
      if (socket) throw new AktError(problemOf("too-large", 413, "the arguments exceed the size of a WebSocket message"));
      throw new AktError(problemOf("no-websocket", 0, "views and broadcasts need a WebSocket; see `Api::websocket`"));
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
      session.subscribe(kind, key, route, input, listener, settings);
    if (route.mode === "broadcast") return watch.bind(undefined, {});
    if (route.mode === "stream") return watch;
    return route.mode === "view" ? Object.assign(call, { watch }) : call;
  };
  const reference = (kind: Kind, key: unknown): unknown => {
    // Otherwise, all callers with this mistake would share the grain "undefined".
    if (key === undefined || typeof key === "object") throw new TypeError(`${kind.name} needs a key`);
    return Object.fromEntries(kind.routes.map((route) => [route.property, method(kind, String(key), route)]));
  };
  return {
    ...Object.fromEntries(schema.kinds.map((kind) => [kind.property, (key: unknown) => reference(kind, key)])),
    post: (url, body, settings) => session.post(url, body, settings),
    close: () => session.close(),
  };
}
