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
const RETRY_KEY_TIME = 1_800_000;
const MAX_TIMER = 2 ** 31 - 1;
const FIRST_BACKOFF = 200;
const MAX_BACKOFF = 3_000;
const SLOW_RETRY = 5_000;
const INTERNAL_RETRIES = 2;
const STABLE_AFTER = 10_000;
const PING_AFTER = 3_000;
const PONG_TIMEOUT = 4_000;
const TOKEN_RETRY = 7_000;
const MAX_READY_TIMEOUT = 320_000;
const UPLOAD_RATE = 4;
const STALE_AFTER = 2_000;
const ACK_BYTES = 16_384;
const PROTOCOL = 2;
const HTTP_SILENCE = 45_000;
const MESSAGE_BYTES = 65_536 - 32;
const THROTTLE_REFUSALS = 10;
const THROTTLE_PERIOD = 500;
const THROTTLE_PROBES = 0.05;
const THROTTLE_CLASSES = 256;
const CLOSE_UNAUTHENTICATED = 4401;
const CLOSE_SHUTDOWN = { code: 1001, reason: "the server is shutting down" };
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
    return ["not-delivered", "overloaded", "unauthenticated"].includes(codeOf(problem));
}
function mayEndWithDeploy(route, { problem, isOutdated }, isOpen) {
    if (codeOf(problem) === "internal")
        return route.mode !== "stream" && problem.incompatible === true;
    return isOutdated === true && !isOpen && ["not-found", "wrong-method", "invalid-input", "outdated"].includes(codeOf(problem));
}
function needsNewToken(options, problem) {
    return typeof options.token === "function" && codeOf(problem) === "unauthenticated";
}
function byteLength(text) {
    return new TextEncoder().encode(text).length;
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
function hasRetryKey(repeat, options) {
    return repeat === "with-key" && options.idempotencyKey === undefined && (options.timeout ?? 0) <= RETRY_KEY_TIME;
}
function keyOf(repeat, options) {
    if (options.idempotencyKey === null)
        return undefined;
    if (hasRetryKey(repeat, options))
        return `akt-retry-${randomKey()}`;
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
    if (options.isTokenRefused)
        await options.onTokenRefused?.();
    const token = typeof options.token === "function" ? await options.token() : options.token;
    options.isTokenRefused = false;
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
function unreadable(reason, hint = "the server has other types than this client") {
    throw new AktError(problemOf("unreadable-reply", 0, `${reason}; ${hint}`));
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
    checkIntegers(value);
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
function parseJson(text) {
    if (!/\d{16}/.test(text))
        return JSON.parse(text);
    const isWide = (token) => /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));
    let isInString = false;
    const marked = text.replace(/\\.|"|-?\d[\d.eE+-]*/g, (token) => {
        if (token === '"')
            isInString = !isInString;
        return !isInString && isWide(token) ? "1e999" : token;
    });
    return JSON.parse(marked);
}
function checkIntegers(value) {
    if (value === Infinity)
        unreadable("an integer exceeds 53 bits", "let serde write it as a string");
    if (typeof value === "object" && value !== null)
        Object.values(value).forEach(checkIntegers);
}
function convert(schema, direction, shape, value) {
    const inner = (part, content) => convert(schema, direction, part, content);
    if (shape === undefined || value === undefined || value === null)
        return value;
    if (typeof shape === "number")
        return inner(schema.messages[shape], value);
    if (typeof shape === "string")
        return direction === "encode" ? encodeScalar(shape, value) : decodeScalar(shape, value);
    if ("example" in shape) {
        if (direction === "decode")
            checkIntegers(value);
        return value;
    }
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
function applyAt(target, [token, ...rest], operation) {
    if (token === undefined)
        return operation.value;
    const op = rest.length > 0 ? "replace" : operation.op;
    const key = token.replaceAll("~1", "/").replaceAll("~0", "~");
    const members = target;
    if (op === "replace") {
        if (Object.hasOwn(members, key))
            members[key] = applyAt(members[key], rest, operation);
    }
    else if (Array.isArray(target)) {
        if (op === "add")
            target.splice(Number(key), 0, operation.value);
        else
            target.splice(Number(key), 1);
    }
    else if (op === "add") {
        Object.defineProperty(members, key, { value: operation.value, enumerable: true, writable: true, configurable: true });
    }
    else {
        delete members[key];
    }
    return target;
}
function sortedCopy(value) {
    if (typeof value !== "object" || value === null)
        return value;
    if (Array.isArray(value))
        return value.map(sortedCopy);
    const keys = Object.keys(value).sort();
    return Object.fromEntries(keys.map((key) => [key, sortedCopy(value[key])]));
}
async function readProblem(response) {
    const status = response.status;
    const body = await response.text();
    const reason = `the response has the status ${status}`;
    const isProblem = response.headers.get("content-type")?.startsWith("application/problem+json");
    const problem = { type: "http-error", title: reason, status, ...(isProblem ? parseJson(body) : {}) };
    if (problem.type.startsWith("urn:akt:"))
        return problem;
    if (status === 429)
        return problemOf("overloaded", 503, reason);
    return [502, 503, 504, 520, 521, 522, 523, 524].includes(status) ? noReply(true, reason) : problem;
}
function readRetryAfter(response) {
    const text = response.headers.get("retry-after") ?? "";
    const now = Date.parse(response.headers.get("date") ?? "") || Date.now();
    const delay = /^\d+$/.test(text) ? 1000 * Number(text) : Date.parse(text) - now;
    return Math.max(delay || 0, 0);
}
function parseEvent(text) {
    const lines = text.split("\n");
    const field = (name) => lines.find((line) => line.startsWith(name))?.slice(name.length).trim();
    const data = field("data:");
    if (data === undefined)
        return undefined;
    const value = parseJson(data);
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
        const isOutdated = Boolean(request.type && fingerprint) && fingerprint !== options.fingerprint;
        if (isOutdated)
            notify(options.onOutdated);
        if (!response.ok) {
            const problem = await readProblem(response);
            options.isTokenRefused ||= needsNewToken(options, problem);
            return deliver({ type: "error", problem, isOutdated, retryAfter: readRetryAfter(response) });
        }
        if (request.type === "subscribe" && response.body) {
            deliver({ type: "subscribed" });
            const deliverEvent = (message) => {
                options.isTokenRefused ||= message.type === "error" && needsNewToken(options, message.problem);
                deliver(message);
            };
            return readEvents(response.body, deliverEvent, expectData);
        }
        if (response.status === 202 && route.verb === "GET")
            return deliver({ type: "pending" });
        deliver({ type: "result", value: parseJson((await response.text()) || "null") });
    };
    expectData();
    exchange().catch(fail);
    return attempt;
}
function fitsSocket(request) {
    return byteLength(JSON.stringify({ ...request, last_event_id: String(2n ** 64n) })) <= MESSAGE_BYTES;
}
function whyNoSocket(schema, options) {
    if (!schema.hasWebSocket)
        return "the API has none; see `Api::websocket`";
    if (options.websocket === false)
        return "the option `websocket` is false";
    return typeof WebSocket === "undefined" ? "this runtime has none; use Node.js 22, or pass --experimental-websocket" : undefined;
}
class Socket {
    options;
    attempts = new Map();
    socket;
    tokenWait;
    lastId = 0;
    draining = new Set();
    readyTimeout = PING_AFTER + PONG_TIMEOUT;
    server;
    isBehind = false;
    failures = 0;
    isReady;
    heartbeat;
    reconnect;
    stable;
    download;
    constructor(options) {
        this.options = options;
    }
    get isConnected() {
        return this.server !== undefined;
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
            isCall: request.type === "call",
            uploadEnd: 0,
            status: "current",
            cancel: () => {
                if (this.attempts.delete(id) && attempt.socket?.readyState === WebSocket.OPEN)
                    attempt.socket.send(JSON.stringify({ type: "cancel", id }));
            },
        };
        if (!this.socket && !this.tokenWait && this.reconnect === undefined)
            this.connect();
        this.attempts.set(id, attempt);
        if (this.isReady)
            this.write(attempt);
        return attempt;
    }
    close() {
        this.reset();
        this.tokenWait = undefined;
        this.draining.forEach((socket) => socket?.close());
        this.draining.clear();
    }
    reset() {
        for (const timer of [this.heartbeat, this.reconnect, this.stable, this.download])
            clearTimeout(timer);
        this.server = undefined;
        this.isBehind = false;
        const socket = this.socket;
        this.socket = undefined;
        if (!this.draining.has(socket))
            socket?.close();
    }
    write(attempt) {
        if (attempt.isSent || this.socket?.readyState !== WebSocket.OPEN)
            return;
        attempt.socket = this.socket;
        attempt.uploadEnd = Date.now() + byteLength(attempt.text) / UPLOAD_RATE;
        attempt.isSent = true;
        this.socket.send(attempt.text);
    }
    connect() {
        const wait = (this.tokenWait ??= {});
        this.heartbeat = setTimeout(() => this.disconnect(undefined, backoff(1)), TOKEN_RETRY);
        authorization(this.options)
            .then((credentials) => {
            if (this.tokenWait !== wait)
                return;
            clearTimeout(this.reconnect);
            this.reconnect = undefined;
            this.open(credentials);
            this.tokenWait = undefined;
        })
            .catch((error) => {
            console.error(error);
            if (this.tokenWait === wait)
                this.disconnect(undefined, backoff(this.failures++));
        });
    }
    open(credentials) {
        const socket = new WebSocket(`${this.options.url.replace(/^http/, "ws")}/socket`);
        this.socket = socket;
        const drop = (code) => {
            if (this.socket === socket)
                return this.disconnect(code, backoff(this.failures++));
            if (!this.draining.delete(socket))
                return;
            this.options.isTokenRefused ||= code === CLOSE_UNAUTHENTICATED;
            this.fail(Array.from(this.attempts).filter(([, attempt]) => attempt.socket === socket), false);
        };
        this.expectData();
        socket.binaryType = "arraybuffer";
        socket.onopen = () => {
            if (this.socket !== socket)
                return;
            socket.send(JSON.stringify({ type: "hello", protocol: PROTOCOL, fingerprint: this.options.fingerprint, authorization: credentials }));
            this.expectReady();
        };
        socket.onmessage = this.reader(socket);
        socket.onclose = ({ code, reason }) => {
            if (code === CLOSE_SHUTDOWN.code && reason === CLOSE_SHUTDOWN.reason) {
                this.forgetUnansweredCalls(socket);
                if (this.socket === socket && this.server)
                    return this.disconnect(code, backoff(0));
            }
            drop(code);
        };
        socket.onerror = () => drop();
    }
    forgetUnansweredCalls(socket) {
        for (const attempt of this.attempts.values()) {
            if (attempt.isCall && attempt.socket === socket)
                attempt.isSent = false;
        }
    }
    reader(socket) {
        const decoder = new TextDecoder();
        let parts = "";
        let unacknowledged = 0;
        return ({ data }) => {
            if (this.draining.has(socket)) {
                parts += typeof data === "string" ? data : decoder.decode(data, { stream: true });
                if (typeof data !== "string")
                    return;
                const message = parseJson(parts);
                parts = "";
                if (message.type === "result" || message.type === "error")
                    message.isFromOldSocket = true;
                if (isLast(message))
                    this.dispatch(message);
            }
            if (this.socket !== socket)
                return;
            this.expectData();
            unacknowledged += typeof data === "string" ? byteLength(data) : data.byteLength;
            if (unacknowledged >= ACK_BYTES) {
                socket.send(JSON.stringify({ type: "ack", bytes: unacknowledged }));
                unacknowledged = 0;
            }
            if (typeof data !== "string") {
                if (!parts)
                    this.download = setTimeout(() => this.setBehind(true), STALE_AFTER);
                parts += decoder.decode(data, { stream: true });
                return;
            }
            const text = parts + data;
            parts = "";
            clearTimeout(this.download);
            this.dispatch(parseJson(text));
            if (this.isBehind)
                this.setBehind(false);
        };
    }
    expectReady() {
        clearTimeout(this.heartbeat);
        this.heartbeat = setTimeout(() => {
            this.readyTimeout = Math.min(2 * this.readyTimeout, MAX_READY_TIMEOUT);
            this.disconnect(undefined, backoff(1));
        }, this.readyTimeout);
    }
    expectData() {
        const giveUp = () => this.disconnect(undefined, backoff(1));
        const ping = () => {
            if (this.server)
                this.socket?.send(JSON.stringify({ type: "ping" }));
            const uploadEnd = Array.from(this.attempts.values()).reduce((latest, attempt) => Math.max(latest, attempt.uploadEnd), 0);
            const patience = this.server ? Math.max(PONG_TIMEOUT, uploadEnd + PING_AFTER - Date.now()) : PONG_TIMEOUT;
            this.heartbeat = setTimeout(() => {
                if (patience === PONG_TIMEOUT)
                    return giveUp();
                this.heartbeat = setTimeout(giveUp, patience - PONG_TIMEOUT);
                this.setBehind(true);
            }, PONG_TIMEOUT);
        };
        clearTimeout(this.heartbeat);
        this.heartbeat = setTimeout(ping, PING_AFTER);
    }
    dispatch(message) {
        if (message.type === "ready") {
            this.server = message;
            this.readyTimeout = PING_AFTER + PONG_TIMEOUT;
            this.stable = setTimeout(() => (this.failures = 0), STABLE_AFTER);
            this.attempts.forEach((attempt) => this.write(attempt));
            this.setReady(true);
            if (message.outdated)
                notify(this.options.onOutdated);
        }
        else if (message.type === "closing") {
            this.draining.add(this.socket);
            this.disconnect(undefined, backoff(this.failures++));
        }
        else if (message.type !== "pong") {
            const attempt = this.attempts.get(message.id);
            if (!attempt)
                return;
            attempt.uploadEnd = 0;
            if (message.type === "stale" || message.type === "current")
                attempt.status = message.type;
            if (message.type === "error")
                message.isOutdated = this.server?.outdated === true;
            if (isLast(message))
                this.attempts.delete(message.id);
            attempt.receive(message);
        }
    }
    disconnect(code, delay) {
        this.options.isTokenRefused ||= code === CLOSE_UNAUTHENTICATED;
        const isRefused = code === CLOSE_UNAUTHENTICATED && !this.server;
        this.reset();
        this.reconnect = setTimeout(() => {
            this.reconnect = undefined;
            if (this.attempts.size > 0)
                this.connect();
            else
                this.tokenWait = undefined;
        }, delay);
        const attempts = Array.from(this.attempts).filter(([, attempt]) => !(attempt.isCall && this.draining.has(attempt.socket)));
        this.setReady(false);
        this.fail(attempts, isRefused);
    }
    fail(attempts, isRefused) {
        for (const [id, attempt] of attempts) {
            const problem = isRefused
                ? problemOf("unauthenticated", 401, "the credentials were refused")
                : noReply(attempt.isSent, "the WebSocket is disconnected");
            this.dispatch({ type: "error", id, problem, isDisconnect: true });
        }
    }
    setBehind(isBehind) {
        this.isBehind = isBehind;
        this.attempts.forEach((attempt) => attempt.receive({ type: isBehind ? "stale" : attempt.status }));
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
    retry({ isDisconnect = false, retryAfter = 0 } = {}) {
        this.attempt = isDisconnect ? this.start() : undefined;
        if (!isDisconnect)
            this.timer = setTimeout(() => (this.attempt = this.start()), Math.min(retryAfter + backoff(this.failures++), MAX_TIMER));
    }
    stop() {
        clearTimeout(this.timer);
        this.attempt?.cancel();
    }
}
class Throttle {
    classes = new Map();
    periodStart = 0;
    send(request, start, receive) {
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
            if (message.type === "error" && codeOf(message.problem) === "overloaded")
                this.noteRefusal(own, shared);
            else if (current)
                current.balance += 1.1;
            receive(message);
        });
    }
    noteRefusal(own, shared) {
        const name = this.classes.has(own) || this.classes.size < THROTTLE_CLASSES ? own : shared;
        const usage = this.classes.get(name) ?? { refusals: 0 };
        this.classes.set(name, usage);
        if (++usage.refusals >= THROTTLE_REFUSALS)
            usage.credits ??= { balance: 0, refilled: Date.now() };
    }
    find(own, shared) {
        const age = Math.abs(Date.now() - this.periodStart);
        if (age >= THROTTLE_PERIOD) {
            this.periodStart = Date.now();
            for (const [name, usage] of this.classes) {
                if (usage.refusals === 0 || age >= 2 * THROTTLE_PERIOD)
                    this.classes.delete(name);
                if (usage.refusals < THROTTLE_REFUSALS)
                    delete usage.credits;
                usage.refusals = 0;
            }
        }
        return this.classes.get(own) ?? this.classes.get(shared);
    }
}
class Staleness {
    isStale = true;
    code;
    callback;
    constructor(callback) {
        this.callback = callback ?? ((_, error) => error && console.error(error));
    }
    report(isStale, error) {
        if (isStale === this.isStale && (!error || error.code === this.code))
            return;
        this.isStale = isStale;
        this.code = error?.code;
        notify(() => this.callback?.(isStale, error));
    }
    stop() {
        this.callback = undefined;
    }
}
function createStore(watch) {
    const listeners = new Set();
    let snapshot = { value: undefined, error: undefined, isStale: true };
    let stop;
    let rejection;
    const update = (changes) => {
        snapshot = { ...snapshot, ...changes };
        for (const listener of Array.from(listeners)) {
            if (listeners.has(listener))
                notify(listener);
        }
    };
    const show = (value, error) => {
        rejection = error;
        update({ value, error });
    };
    const onError = (error) => update({ value: undefined, error: error, isStale: true });
    const start = () => {
        try {
            stop = watch((value) => show(value), {
                onError,
                onRejected: (error) => show(undefined, error),
                onStale: (isStale, error) => update({ isStale, error: error ?? rejection }),
            });
        }
        catch (error) {
            onError(error);
        }
    };
    const store = {
        getSnapshot: () => snapshot,
        subscribe(listener) {
            const report = () => listener(store.getSnapshot());
            if (listeners.size === 0)
                start();
            listeners.add(report);
            notify(report);
            return () => {
                if (!listeners.delete(report) || listeners.size > 0)
                    return;
                stop?.();
                update({ isStale: true, error: rejection });
            };
        },
    };
    return store;
}
export function createOutbox(storage, name, send) {
    const listeners = new Set();
    const stored = JSON.parse(storage.getItem(name) ?? "[]");
    let entries = stored.map(([key, value]) => ({ key, value, hasFailed: true }));
    let isSending = false;
    const save = (all) => storage.setItem(name, JSON.stringify(all.map(({ key, value }) => [key, value])));
    const update = (all) => {
        entries = all;
        for (const listener of Array.from(listeners)) {
            if (listeners.has(listener))
                notify(listener);
        }
        void sendNext();
    };
    const remove = (key) => {
        const rest = entries.filter((entry) => entry.key !== key);
        notify(() => save(rest));
        update(rest);
    };
    const sendNext = async () => {
        const next = entries.find((entry) => !entry.hasFailed);
        if (isSending || !next)
            return;
        isSending = true;
        try {
            await send(next.value, { idempotencyKey: next.key });
        }
        catch (error) {
            isSending = false;
            return update(entries.map((entry) => ({ ...entry, hasFailed: true, ...(entry === next && { error }) })));
        }
        isSending = false;
        remove(next.key);
    };
    return {
        add(value) {
            const all = [...entries, { key: randomKey(), value, hasFailed: false }];
            save(all);
            update(all);
        },
        retry: (key) => update(entries.map((entry) => (entry.key === key && entry.hasFailed ? { key, value: entry.value, hasFailed: false } : entry))),
        discard(key) {
            if (entries.some((entry) => entry.key === key && entry.hasFailed))
                remove(key);
        },
        getSnapshot: () => entries,
        subscribe(listener) {
            const report = () => listener(entries);
            listeners.add(report);
            notify(report);
            return () => void listeners.delete(report);
        },
    };
}
class Session {
    schema;
    options;
    socket;
    pending = new Set();
    stores = new Map();
    unusedStores = new FinalizationRegistry((name) => {
        if (!this.stores.get(name)?.deref())
            this.stores.delete(name);
    });
    throttle = new Throttle();
    closed;
    constructor(schema, options) {
        const page = globalThis.location;
        this.schema = schema;
        const url = new URL(options.url, page?.href).href.replace(/\/+$/, "");
        const onOutdated = () => {
            delete this.options.onOutdated;
            options.onOutdated?.();
        };
        this.options = { ...options, url, fingerprint: schema.fingerprint, isTokenRefused: false, onOutdated };
        this.socket = whyNoSocket(schema, options) ? undefined : new Socket(this.options);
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
        const send = this.sender(route, request);
        let isFromOldSocket = false;
        const result = await this.complete(route, options, (receive) => this.throttle.send(request, send, (message) => {
            isFromOldSocket = "isFromOldSocket" in message;
            receive(message);
        }));
        const socket = this.socket;
        if (socket?.isConnected && (isFromOldSocket || !fitsSocket(request))) {
            const sync = (receive) => socket.send({ ...request, type: "sync", input: undefined, idempotency_key: undefined }, (message) => {
                if (isLast(message))
                    receive({ type: "result", value: null });
            });
            await this.complete(route, options, sync).catch(() => { });
        }
        return this.reply(route, result);
    }
    store(kind, key, route, input) {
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
    subscribe(route, request, listener, options = {}) {
        if (this.closed)
            throw this.closed;
        const send = this.sender(route, request);
        const staleness = new Staleness(options.onStale);
        let wasOpen = false;
        let refusals = 0;
        let internalErrors = 0;
        let progress = {};
        const stop = () => {
            retrier.stop();
            staleness.stop();
            this.pending.delete(close);
        };
        const close = () => {
            staleness.report(true);
            stop();
        };
        const fail = (failure) => {
            const problem = failure.problem;
            const mayRepeat = route.repeat === "always" || (!wasOpen && hadNoEffect(problem));
            const mayEndLater = mayEndWithDeploy(route, failure, progress.isOpen === true) ||
                (codeOf(problem) === "internal" && route.mode !== "stream" && ++internalErrors <= INTERNAL_RETRIES);
            const awaitsToken = needsNewToken(this.options, problem) && (options.onStale !== undefined || ++refusals === 1);
            progress = {};
            if (mayRepeat && (isTransient(problem) || awaitsToken || mayEndLater)) {
                retrier.retry(mayEndLater ? { retryAfter: SLOW_RETRY } : failure);
                return staleness.report(true, isTransient(problem) ? undefined : new AktError(problem));
            }
            staleness.report(true);
            if (!this.pending.has(close))
                return;
            stop();
            notify(() => (options.onError ?? console.error)(new AktError(problem, this.decode(route.error, problem.error))));
        };
        const receive = (message) => {
            if (message.type === "error")
                return fail(message);
            if (message.type === "subscribed") {
                progress.isOpen = true;
                refusals = 0;
                if (wasOpen && route.mode === "broadcast")
                    notify(options.onGap);
                wasOpen = true;
                if (this.pending.has(close))
                    notify(options.onOpen);
            }
            else if (message.type === "item") {
                retrier.failures = 0;
                internalErrors = 0;
                const id = message.event_id;
                request.last_event_id = id;
                if (route.mode === "view")
                    this.showResult(route, message, progress, listener, options);
                else
                    notify(() => listener(this.decode(route.output, message.value), id === undefined ? undefined : BigInt(id)));
            }
            else if (message.type === "stale" || message.type === "current") {
                progress.isBehind = message.type === "stale";
            }
            else if (message.type === "gap") {
                request.last_event_id = message.last;
                notify(options.onGap);
            }
            else if (message.type === "end") {
                stop();
                notify(options.onEnd);
            }
            const hasStarted = route.mode === "view" ? progress.hasResult : progress.isOpen;
            staleness.report(!hasStarted || progress.isBehind === true, progress.unreadable);
        };
        const retrier = new Retrier(() => send(receive));
        this.pending.add(close);
        return stop;
    }
    showResult(route, item, progress, listener, options) {
        const { problem, patch } = item;
        progress.hasResult = true;
        delete progress.unreadable;
        if (problem && codeOf(problem) !== "handler-error")
            return notify(() => (options.onRejected ?? console.error)(new AktError(problem)));
        try {
            if (!patch)
                progress.json = item.value;
            for (const operation of patch ?? [])
                progress.json = applyAt(progress.json, operation.path.split("/").slice(1), operation);
            const result = this.reply(route, problem ? { ok: false, error: problem.error } : { ok: true, value: sortedCopy(progress.json) });
            notify(() => listener(result));
        }
        catch (error) {
            progress.hasResult = false;
            progress.unreadable = new AktError(problemOf("unreadable-reply", 0, error.message));
        }
    }
    complete(route, options, send) {
        return new Promise((resolve, reject) => {
            if (this.closed)
                throw this.closed;
            options.signal?.throwIfAborted();
            const isRepeatable = route.repeat === "always" || (route.repeat === "with-key" && options.idempotencyKey !== null);
            let mayHaveRun = false;
            let refusals = 0;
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
                const maySucceed = isTransient(problem) || (needsNewToken(this.options, problem) && ++refusals === 1);
                if (!maySucceed || (mayHaveRun && !isRepeatable))
                    return fail(new AktError(problem, undefined, mayHaveRunEarlier));
                reason = `the call timed out; last error: ${problem.detail ?? problem.title}`;
                retrier.retry(message);
            };
            const lastAttempt = hasRetryKey(route.repeat, options) ? Date.now() + RETRY_KEY_TIME : Infinity;
            const retrier = new Retrier(() => {
                if (Date.now() <= lastAttempt)
                    return send(receive);
                const timer = setTimeout(expire, 0);
                return { isSent: false, cancel: () => clearTimeout(timer) };
            });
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
        if (socket && fitsSocket(request))
            return (receive) => socket.send(request, receive);
        if (request.type === "subscribe" && route.mode !== "stream") {
            if (socket)
                throw new AktError(problemOf("too-large", 413, "the arguments exceed the size of a WebSocket message"));
            throw new AktError(problemOf("no-websocket", 0, `views and broadcasts need a WebSocket, but ${whyNoSocket(this.schema, this.options)}`));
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
        const watch = (input, listener, settings) => session.subscribe(route, session.request("subscribe", kind, key, route, input), listener, settings);
        const store = (input) => session.store(kind, key, route, input);
        if (route.mode === "broadcast")
            return watch.bind(undefined, {});
        if (route.mode === "stream")
            return watch;
        return route.mode === "view" ? Object.assign(call, { watch, store }) : call;
    };
    const reference = (kind, key) => {
        const fields = kind.hasCompoundKey && Array.isArray(key) ? key : undefined;
        if ((fields ?? [key]).some((field) => field === undefined || typeof field === "object"))
            throw new TypeError(`${kind.name} needs a key`);
        const text = fields?.map((field) => String(field).replaceAll("%", "%25").replaceAll("/", "%2F")).join("/") ?? String(key);
        return Object.fromEntries(kind.routes.map((route) => [route.property, method(kind, text, route)]));
    };
    return {
        ...Object.fromEntries(schema.kinds.map((kind) => [kind.property, (key) => reference(kind, key)])),
        post: (url, body, settings) => session.post(url, body, settings),
        close: () => session.close(),
    };
}
