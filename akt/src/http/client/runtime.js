// Compiled from runtime.ts.
export class AktError extends Error {
    code;
    status;
    field;
    error;
    mayHaveRunEarlier;
    constructor(problem, error, mayHaveRunEarlier = false) {
        super(problem.detail ?? problem.title);
        this.name = "AktError";
        this.code = codeOf(problem);
        this.status = problem.status;
        this.field = problem.field;
        this.error = error;
        this.mayHaveRunEarlier = mayHaveRunEarlier;
    }
}
const CALL_TIMEOUT = 30_000;
const MAX_TIMER = 2 ** 31 - 1;
const FIRST_BACKOFF = 200;
const MAX_BACKOFF = 5_000;
const PING_INTERVAL = 10_000;
const MAX_PING_INTERVAL = 160_000;
const HTTP_SILENCE = 45_000;
const MESSAGE_BYTES = 65_536 - 32;
const CLOSE_UNAUTHENTICATED = 4401;
function problemOf(code, status, title) {
    return { type: `urn:akt:${code}`, status, title };
}
function codeOf(problem) {
    return problem.type.replace(/^urn:akt:/, "");
}
function isTransient(problem) {
    return codeOf(problem) !== "handler-error" && [503, 504].includes(problem.status);
}
function hadNoEffect(problem) {
    return ["not-delivered", "overloaded"].includes(codeOf(problem));
}
function noReply(isSent, reason) {
    return isSent ? problemOf("outcome-unknown", 504, reason) : problemOf("not-delivered", 503, reason);
}
function backoff(failures) {
    return Math.min(FIRST_BACKOFF * 2 ** failures, MAX_BACKOFF) * (0.5 + Math.random() / 2);
}
function randomKey() {
    return Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join("-");
}
function keyOf(repeat, options) {
    if (options.idempotencyKey === null)
        return undefined;
    return options.idempotencyKey ?? (repeat === "with-key" ? randomKey() : undefined);
}
function notify(callback) {
    try {
        callback?.();
    }
    catch (error) {
        queueMicrotask(() => {
            throw error;
        });
    }
}
async function authorization(options) {
    const token = typeof options.token === "function" ? await options.token() : options.token;
    return token ? `Bearer ${token}` : undefined;
}
function encodeScalar(shape, value) {
    if (shape === "bigint" && typeof value === "bigint")
        return String(value);
    if (typeof value === "number" && !Number.isFinite(value))
        return String(value);
    if (value instanceof Uint8Array)
        return btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join(""));
    return value;
}
function unreadable(reason) {
    throw new AktError(problemOf("unreadable-reply", 0, `${reason}; the server has other types than this client`));
}
function addMissingFields(fields, value) {
    for (const { name, shape } of fields) {
        if (Object.hasOwn(value, name))
            continue;
        const mayBeRenamed = Object.keys(value).some((key) => !fields.some((field) => field.name === key));
        if (typeof shape === "object" && "option" in shape && !mayBeRenamed)
            value[name] = null;
        else
            Object.defineProperty(value, name, { configurable: true, get: () => unreadable(`the reply has no field "${name}"`) });
    }
}
function decodeScalar(shape, value) {
    const isWide = shape === "number" && typeof value === "string" && /^-?\d+$/.test(value);
    if (isWide && !Number.isSafeInteger(Number(value)))
        unreadable("an integer exceeds 53 bits");
    if (shape === "bytes" && typeof value !== "string")
        unreadable("expected bytes");
    if (shape === "bigint")
        return BigInt(value);
    if (shape === "number")
        return Number(value);
    if (shape === "bytes")
        return Uint8Array.from(atob(value), (char) => char.charCodeAt(0));
    return value;
}
function convert(schema, direction, shape, value) {
    const inner = (part, content) => convert(schema, direction, part, content);
    if (shape === undefined || value === undefined || value === null)
        return value;
    if (typeof shape === "number")
        return inner(schema.messages[shape], value);
    if (typeof shape === "string")
        return direction === "encode" ? encodeScalar(shape, value) : decodeScalar(shape, value);
    if ("option" in shape)
        return inner(shape.option, value);
    if (direction === "decode" && "list" in shape && !Array.isArray(value))
        unreadable("expected a list");
    if (typeof value !== "object")
        return value;
    if ("list" in shape)
        return value.map((item) => inner(shape.list, item));
    if ("tuple" in shape)
        return value.map((item, index) => inner(shape.tuple[index], item));
    if ("key" in shape) {
        const entries = Symbol.iterator in value ? Array.from(value) : Object.entries(value);
        const pairs = entries.map(([key, item]) => [inner(shape.key, key), inner(shape.value, item)]);
        if (direction === "decode")
            return new Map(pairs);
        return shape.isObject ? Object.fromEntries(pairs) : pairs;
    }
    const members = "fields" in shape ? shape.fields : shape.variants;
    const shapeOf = (name) => members.find((member) => member.name === name)?.shape;
    const converted = Object.fromEntries(Object.entries(value).map(([name, item]) => [name, inner(shapeOf(name), item)]));
    if (direction === "decode" && "fields" in shape)
        addMissingFields(shape.fields, converted);
    return converted;
}
async function readProblem(response) {
    const body = await response.text();
    if (response.headers.get("content-type")?.startsWith("application/problem+json")) {
        return { type: "http-error", title: "", status: response.status, ...JSON.parse(body) };
    }
    const reason = `the response has the status ${response.status}`;
    return [502, 503, 504].includes(response.status) ? noReply(true, reason) : problemOf("http-error", response.status, reason);
}
function parseEvent(text) {
    const lines = text.split("\n");
    const field = (name) => lines.find((line) => line.startsWith(name))?.slice(name.length).trim();
    const data = field("data:");
    if (data === undefined)
        return undefined;
    const value = JSON.parse(data);
    switch (field("event:")) {
        case undefined:
            return { type: "item", value, event_id: field("id:") };
        case "gap":
            return { type: "gap", last: value.last };
        case "failure":
            return { type: "error", problem: value };
        case "end":
            return { type: "end" };
        default:
            return undefined;
    }
}
async function readEvents(body, receive, onData) {
    const reader = body.getReader();
    const decoder = new TextDecoder();
    let rest = "";
    for (;;) {
        const chunk = await reader.read();
        if (chunk.done)
            throw new Error("the stream was closed");
        onData();
        const events = (rest + decoder.decode(chunk.value, { stream: true })).split("\n\n");
        rest = events.pop() ?? "";
        for (const message of events.map(parseEvent)) {
            if (message)
                receive(message);
        }
    }
}
function isLast(message) {
    return ["result", "pending", "end", "error"].includes(message.type);
}
function sendHttp(options, url, route, request, receive) {
    const body = route.verb === "POST" ? JSON.stringify(request.input) : null;
    const controller = new AbortController();
    let silence;
    const attempt = {
        isSent: false,
        cancel() {
            clearTimeout(silence);
            controller.abort();
        },
    };
    const deliver = (message) => {
        if (controller.signal.aborted)
            return;
        if (isLast(message))
            attempt.cancel();
        receive(message);
    };
    const fail = (reason) => deliver({ type: "error", problem: noReply(attempt.isSent, String(reason)) });
    const expectData = () => {
        clearTimeout(silence);
        if (controller.signal.aborted)
            return;
        silence = setTimeout(() => fail("the server is silent"), Math.min(route.timeout + HTTP_SILENCE, MAX_TIMER));
    };
    const exchange = async () => {
        const headers = new Headers({ "content-type": "application/json" });
        const credentials = await authorization(options);
        if (credentials)
            headers.set("authorization", credentials);
        if (request.idempotency_key !== undefined)
            headers.set("idempotency-key", request.idempotency_key);
        if (request.last_event_id !== undefined)
            headers.set("last-event-id", request.last_event_id);
        if (controller.signal.aborted)
            return;
        attempt.isSent = true;
        const response = await (options.fetch ?? fetch)(url, { method: route.verb, headers, body, signal: controller.signal });
        const fingerprint = response.headers.get("akt-fingerprint");
        if (request.type && fingerprint && fingerprint !== options.fingerprint)
            notify(options.onOutdated);
        if (!response.ok)
            return deliver({ type: "error", problem: await readProblem(response) });
        if (request.type === "subscribe" && response.body) {
            deliver({ type: "subscribed" });
            return readEvents(response.body, deliver, expectData);
        }
        if (response.status === 202 && route.verb === "GET")
            return deliver({ type: "pending" });
        deliver({ type: "result", value: JSON.parse((await response.text()) || "null") });
    };
    expectData();
    exchange().catch(fail);
    return attempt;
}
class Socket {
    options;
    attempts = new Map();
    socket;
    lastId = 0;
    pingInterval = PING_INTERVAL;
    failures = 0;
    isReady;
    heartbeat;
    reconnect;
    constructor(options) {
        this.options = options;
    }
    send(request, receive) {
        do
            this.lastId = (this.lastId + 1) >>> 0;
        while (this.attempts.has(this.lastId));
        const id = this.lastId;
        const attempt = {
            text: JSON.stringify({ ...request, id }),
            receive,
            isSent: false,
            cancel: () => {
                if (this.attempts.delete(id) && this.isReady)
                    this.socket?.send(JSON.stringify({ type: "cancel", id }));
            },
        };
        if (!this.socket && this.reconnect === undefined)
            this.connect();
        this.attempts.set(id, attempt);
        if (this.isReady)
            this.write(attempt);
        return attempt;
    }
    close() {
        clearTimeout(this.heartbeat);
        clearTimeout(this.reconnect);
        const socket = this.socket;
        this.socket = undefined;
        socket?.close();
    }
    write(attempt) {
        if (this.socket?.readyState !== WebSocket.OPEN)
            return;
        attempt.isSent = true;
        this.socket.send(attempt.text);
    }
    connect() {
        const socket = new WebSocket(`${this.options.url.replace(/^http/, "ws")}/socket`);
        this.socket = socket;
        let isAlive = false;
        const drop = (code) => {
            if (this.socket === socket)
                this.disconnect(code);
        };
        const check = () => {
            if (!isAlive) {
                if (socket.readyState === WebSocket.OPEN)
                    this.pingInterval = Math.min(2 * this.pingInterval, MAX_PING_INTERVAL);
                return drop();
            }
            isAlive = false;
            this.failures = 0;
            socket.send(JSON.stringify({ type: "ping" }));
            this.heartbeat = setTimeout(check, this.pingInterval);
        };
        this.heartbeat = setTimeout(check, this.pingInterval);
        socket.onopen = () => {
            authorization(this.options)
                .then((credentials) => socket.send(JSON.stringify({ type: "hello", authorization: credentials, fingerprint: this.options.fingerprint })))
                .catch((error) => {
                console.error(error);
                drop();
            });
        };
        socket.onmessage = (event) => {
            isAlive = true;
            if (this.socket === socket)
                this.dispatch(JSON.parse(event.data));
        };
        socket.onclose = (event) => drop(event.code);
        socket.onerror = () => drop();
    }
    dispatch(message) {
        if (message.type === "ready") {
            this.attempts.forEach((attempt) => this.write(attempt));
            this.setReady(true);
            if (message.outdated)
                notify(this.options.onOutdated);
            return;
        }
        const attempt = this.attempts.get(message.id);
        if (isLast(message))
            this.attempts.delete(message.id);
        attempt?.receive(message);
    }
    disconnect(code) {
        const isRefused = code === CLOSE_UNAUTHENTICATED && !this.isReady;
        this.close();
        this.reconnect = setTimeout(() => {
            this.reconnect = undefined;
            if (this.attempts.size > 0)
                this.connect();
        }, backoff(this.failures++));
        const attempts = Array.from(this.attempts);
        this.setReady(false);
        for (const [id, attempt] of attempts) {
            const problem = isRefused
                ? problemOf("unauthenticated", 401, "the credentials were refused")
                : noReply(attempt.isSent, "the WebSocket is disconnected");
            this.dispatch({ type: "error", id, problem, isDisconnect: true });
        }
    }
    setReady(isReady) {
        if (this.isReady === isReady)
            return;
        this.isReady = isReady;
        notify(() => this.options.onConnection?.(isReady));
    }
}
class Retrier {
    attempt;
    failures = 0;
    start;
    timer;
    constructor(start) {
        this.start = start;
        this.attempt = start();
    }
    retry(isDisconnect = false) {
        this.attempt = isDisconnect ? this.start() : undefined;
        if (!isDisconnect)
            this.timer = setTimeout(() => (this.attempt = this.start()), backoff(this.failures++));
    }
    stop() {
        clearTimeout(this.timer);
        this.attempt?.cancel();
    }
}
class Session {
    schema;
    options;
    socket;
    pending = new Set();
    closed;
    constructor(schema, options) {
        const page = globalThis.location;
        this.schema = schema;
        const url = new URL(options.url, page?.href).href.replace(/\/+$/, "");
        const onOutdated = () => {
            delete this.options.onOutdated;
            options.onOutdated?.();
        };
        this.options = { ...options, url, fingerprint: schema.fingerprint, onOutdated };
        const hasSocket = schema.hasWebSocket && options.websocket !== false && typeof WebSocket !== "undefined";
        this.socket = hasSocket ? new Socket(this.options) : undefined;
    }
    close() {
        this.closed = new AktError(problemOf("closed", 0, "the client is closed"));
        this.socket?.close();
        this.pending.forEach((stop) => stop(this.closed));
    }
    async post(path, input, options = {}) {
        const url = new URL(path, `${this.options.url}/`).href;
        const request = { input: structuredClone(input), idempotency_key: keyOf("with-key", options) };
        const route = { verb: "POST", repeat: "with-key", timeout: 0, error: "json" };
        return this.complete(route, options, (receive) => sendHttp(this.options, url, route, request, receive));
    }
    async call(kind, key, route, input, options = {}) {
        const request = this.request("call", kind, key, route, input);
        request.idempotency_key = keyOf(route.repeat, options);
        return this.reply(route, await this.complete(route, options, this.sender(route, request)));
    }
    subscribe(kind, key, route, input, listener, options = {}) {
        if (this.closed)
            throw this.closed;
        const request = this.request("subscribe", kind, key, route, input);
        const send = this.sender(route, request);
        let wasOpen = false;
        const stop = () => {
            retrier.stop();
            this.pending.delete(stop);
        };
        const receive = (message) => {
            if (message.type === "subscribed") {
                if (wasOpen && route.mode === "broadcast")
                    notify(options.onGap);
                wasOpen = true;
                if (this.pending.has(stop))
                    notify(options.onOpen);
            }
            else if (message.type === "item") {
                retrier.failures = 0;
                request.last_event_id = message.event_id;
                const { problem, value, event_id: id } = message;
                notify(() => {
                    if (problem && codeOf(problem) !== "handler-error")
                        (options.onRejected ?? console.error)(new AktError(problem));
                    else if (route.mode === "view")
                        listener(this.reply(route, problem ? { ok: false, error: problem.error } : { ok: true, value }));
                    else
                        listener(this.decode(route.output, value), id === undefined ? undefined : BigInt(id));
                });
            }
            else if (message.type === "gap") {
                request.last_event_id = message.last;
                notify(options.onGap);
            }
            else if (message.type === "end") {
                stop();
                notify(options.onEnd);
            }
            else if (message.type === "error") {
                const problem = message.problem;
                const mayRepeat = route.repeat === "always" || (!wasOpen && hadNoEffect(problem));
                if (isTransient(problem) && mayRepeat)
                    return retrier.retry(message.isDisconnect);
                stop();
                notify(() => (options.onError ?? console.error)(new AktError(problem, this.decode(route.error, problem.error))));
            }
        };
        const retrier = new Retrier(() => send(receive));
        this.pending.add(stop);
        return stop;
    }
    complete(route, options, send) {
        return new Promise((resolve, reject) => {
            if (this.closed)
                throw this.closed;
            options.signal?.throwIfAborted();
            const isRepeatable = route.repeat === "always" || (route.repeat === "with-key" && options.idempotencyKey !== null);
            let mayHaveRun = false;
            let reason = "the call timed out";
            const finish = () => {
                retrier.stop();
                clearTimeout(deadline);
                this.pending.delete(fail);
                options.signal?.removeEventListener("abort", abort);
            };
            const fail = (error) => {
                finish();
                reject(error);
            };
            const succeed = (result) => {
                finish();
                resolve(result);
            };
            const abort = () => fail(options.signal?.reason);
            const expire = () => fail(new AktError(noReply(mayHaveRun || retrier.attempt?.isSent === true, reason), undefined, mayHaveRun));
            const timeout = Math.min(options.timeout ?? Math.max(CALL_TIMEOUT, 2 * route.timeout), MAX_TIMER);
            const receive = (message) => {
                if (message.type === "result")
                    return succeed({ ok: true, value: message.value });
                if (message.type === "pending") {
                    if (options.timeout === undefined) {
                        clearTimeout(deadline);
                        deadline = setTimeout(expire, timeout);
                    }
                    retrier.failures = 0;
                    return retrier.retry();
                }
                if (message.type !== "error")
                    return;
                const problem = message.problem;
                if (codeOf(problem) === "handler-error" && route.error !== null)
                    return succeed({ ok: false, error: problem.error });
                const mayHaveRunEarlier = mayHaveRun;
                mayHaveRun ||= !hadNoEffect(problem);
                if (!isTransient(problem) || (mayHaveRun && !isRepeatable))
                    return fail(new AktError(problem, undefined, mayHaveRunEarlier));
                reason = `the call timed out; last error: ${problem.detail ?? problem.title}`;
                retrier.retry(message.isDisconnect);
            };
            const retrier = new Retrier(() => send(receive));
            let deadline = setTimeout(expire, timeout);
            this.pending.add(fail);
            options.signal?.addEventListener("abort", abort);
        });
    }
    request(type, kind, key, route, input) {
        const json = convert(this.schema, "encode", route.input, input === undefined ? {} : input);
        return { type, kind: kind.name, key, method: route.method, versions: route.versions || undefined, input: JSON.parse(JSON.stringify(json)) };
    }
    sender(route, request) {
        const key = encodeURIComponent(request.key);
        const socket = this.socket;
        const largest = JSON.stringify({ ...request, last_event_id: String(2n ** 64n) });
        if (socket && new TextEncoder().encode(largest).length <= MESSAGE_BYTES)
            return (receive) => socket.send(request, receive);
        if (request.type === "subscribe" && route.mode !== "stream") {
            if (socket)
                throw new AktError(problemOf("too-large", 413, "the arguments exceed the size of a WebSocket message"));
            throw new AktError(problemOf("no-websocket", 0, "views and broadcasts need a WebSocket; see `Api::websocket`"));
        }
        const isInQuery = this.schema.hasQueryKeys || request.key.includes("/");
        if (!isInQuery && ["", ".", ".."].includes(key)) {
            throw new AktError({ ...problemOf("invalid-input", 400, `the key "${key}" cannot be a path segment`), field: "key" });
        }
        const method = route.method.split("/").map(encodeURIComponent).join("/");
        const path = isInQuery ? `-/-/${method}?akt-key=${key}` : `${key}/${method}`;
        const versions = request.versions ? `${isInQuery ? "&" : "?"}akt-versions=${request.versions}` : "";
        const url = `${this.options.url}/${encodeURIComponent(request.kind)}/${path}${versions}`;
        return (receive) => {
            const start = route.verb === "GET" ? request.input.last_event_id : undefined;
            return sendHttp(this.options, url, route, { ...request, last_event_id: request.last_event_id ?? start }, receive);
        };
    }
    decode(shape, value) {
        return convert(this.schema, "decode", shape ?? undefined, value);
    }
    reply(route, result) {
        if (!result.ok)
            return { ok: false, error: this.decode(route.error, result.error) };
        const value = this.decode(route.output, result.value);
        return route.error === null ? value : { ok: true, value };
    }
}
export function createClient(schema, options) {
    const session = new Session(schema, options);
    const method = (kind, key, route) => {
        const call = (input, settings) => session.call(kind, key, route, input, settings);
        const watch = (input, listener, settings) => session.subscribe(kind, key, route, input, listener, settings);
        if (route.mode === "broadcast")
            return watch.bind(undefined, {});
        if (route.mode === "stream")
            return watch;
        return route.mode === "view" ? Object.assign(call, { watch }) : call;
    };
    const reference = (kind, key) => {
        if (key === undefined || typeof key === "object")
            throw new TypeError(`${kind.name} needs a key`);
        return Object.fromEntries(kind.routes.map((route) => [route.property, method(kind, String(key), route)]));
    };
    return {
        ...Object.fromEntries(schema.kinds.map((kind) => [kind.property, (key) => reference(kind, key)])),
        post: (url, body, settings) => session.post(url, body, settings),
        close: () => session.close(),
    };
}
