// The page for trying an API's routes. It shows values as the JSON that the server sends and accepts.

import { AktError, createClient, schema } from "./client.js";

/** @import { BaseClient, Kind, Route, Shape } from "./client.js" */

const LOG_ENTRIES = 100;
/** Ends the example of a recursive type. */
const EXAMPLE_DEPTH = 8;

/** @type {Record<string, unknown>} */
const EXAMPLES = {
  boolean: false,
  number: 1,
  bigint: "1",
  string: "example",
  char: "a",
  bytes: "",
  uuid: "00000000-0000-0000-0000-000000000001",
  duration: "1.5s",
  decimal: "12.50",
  date: "2030-01-31",
  "date-time": "2030-01-31T12:00:00Z",
  "date-time-local": "2030-01-31T12:00:00",
  "date-time-zoned": "2030-01-31T12:00:00+00:00[UTC]",
  "time-local": "12:00:00",
  ip: "127.0.0.1",
  ipv4: "127.0.0.1",
  ipv6: "::1",
  "socket-address": "127.0.0.1:80",
};

/**
 * Returns a JSON value of a shape.
 * @param {Shape | undefined} shape
 * @param {number[]} parents The messages that contain the value.
 * @returns {unknown}
 */
function example(shape, parents = []) {
  /** @type {(part: Shape | undefined) => unknown} */
  const inner = (part) => example(part, parents);
  if (shape === undefined || parents.length > EXAMPLE_DEPTH) return null;
  if (typeof shape === "string") return EXAMPLES[shape] ?? null;
  if (typeof shape === "number") return example(schema.messages[shape], [...parents, shape]);
  if ("example" in shape) return shape.example;
  if ("option" in shape) return null;
  if ("tuple" in shape) return shape.tuple.map(inner);
  if ("key" in shape) return shape.isObject ? {} : [];
  if ("fields" in shape) return Object.fromEntries(shape.fields.map((field) => [field.name, inner(field.shape)]));
  if ("list" in shape) {
    const isRecursive = new Set(parents).size < parents.length;
    return Array.from({ length: shape.length ?? (isRecursive ? 0 : 1) }, () => inner(shape.list));
  }
  const variant = shape.variants[0];
  return variant?.shape === undefined ? variant?.name : { [variant.name]: inner(variant.shape) };
}

/**
 * @template {Element} T
 * @param {ParentNode} parent
 * @param {string} selector
 * @param {new () => T} type
 * @returns {T}
 */
function find(parent, selector, type) {
  const element = parent.querySelector(selector);
  if (!(element instanceof type)) throw new Error(`the page has no ${selector}`);
  return element;
}

/**
 * @param {string} selector
 * @returns {HTMLElement}
 */
function instantiate(selector) {
  return find(document.importNode(find(document, selector, HTMLTemplateElement).content, true), "*", HTMLElement);
}

/**
 * Creates a client whose only method is `kind(key).route`, and which does not convert values.
 * Each request has its own, so that a subscription keeps its caller when the token is changed.
 * @param {Kind} kind
 * @param {Route} route
 * @param {(isConnected: boolean) => void} onConnection
 * @returns {BaseClient & { kind?: any }}
 */
function clientFor(kind, route, onConnection) {
  const routes = [{ ...route, property: "route", input: "json", output: "json", error: "json" }];
  const token = find(document, "#token", HTMLInputElement).value.trim();
  return createClient({ ...schema, kinds: [{ ...kind, property: "kind", routes }] }, { url: ".", token, onConnection });
}

/**
 * Makes a call or subscribes, and shows the outcome in the route's panel.
 * @param {HTMLElement} panel
 * @param {Kind} kind
 * @param {Route} route
 * @param {string} key
 * @param {"send" | "subscribe"} action
 * @returns {Promise<void>}
 */
async function run(panel, kind, route, key, action) {
  const log = find(panel, ".log", HTMLElement);
  const status = find(panel, "output", HTMLOutputElement);
  const stop = find(panel, ".stop", HTMLButtonElement);
  // This ends the panel's previous request.
  stop.click();
  const client = clientFor(kind, route, (isConnected) => (status.value = isConnected ? "Waiting…" : "Reconnecting…"));
  /** @type {(text: string, className?: string) => void} */
  const print = (text, className = "") => {
    log.prepend(Object.assign(document.createElement("pre"), { textContent: text, className }));
    log.children[LOG_ENTRIES]?.remove();
  };
  /** @type {(value: unknown) => void} */
  const show = (value) => print(JSON.stringify(value, null, 2));
  /** @type {(result: { ok: boolean, value?: unknown, error?: unknown }) => void} */
  const showResult = (result) => (result.ok ? show(result.value) : print(JSON.stringify(result.error, null, 2), "failed"));
  /** @type {(text: string) => void} */
  const finish = (text) => {
    client.close();
    stop.disabled = true;
    status.value = text;
  };
  /** @type {(error: unknown) => void} */
  const onError = (error) => {
    const problem = error instanceof AktError ? error : undefined;
    if (problem?.code === "closed") return;
    print(JSON.stringify(problem?.error, null, 2) ?? problem?.message ?? String(error), "failed");
    finish(problem?.status ? `${problem.status} ${problem.code}` : "Not sent");
  };
  const callbacks = {
    onError,
    /** @type {(isStale: boolean, error?: Error) => void} */
    onStale(isStale, error) {
      status.value = isStale ? "Stale" : "Subscribed";
      if (error) onError(error);
    },
    onGap: () => print("Some values may be missing.", "failed"),
    onRejected: (/** @type {Error} */ error) => print(error.message, "failed"),
    onEnd: () => finish("Ended"),
  };
  log.replaceChildren();
  status.value = "Waiting…";
  stop.disabled = false;
  stop.onclick = () => finish("Stopped");
  try {
    const input = JSON.parse(find(panel, "textarea", HTMLTextAreaElement).value);
    const method = client.kind(key).route;
    if (action === "send") {
      const result = await method(input);
      showResult(result);
      finish(result.ok ? "OK" : "The handler returned an error");
    } else if (route.mode === "view") method.watch(input, showResult, callbacks);
    else if (route.mode === "stream") method(input, show, callbacks);
    else method(show, callbacks);
  } catch (error) {
    onError(error);
  }
}

/**
 * @param {Kind} kind
 * @param {Route} route
 * @param {HTMLInputElement} key
 * @returns {HTMLElement}
 */
function routePanel(kind, route, key) {
  const panel = instantiate("#route");
  const [summary = "", ...paragraphs] = route.docs.split("\n\n");
  panel.id = `${kind.name}-${route.property}`;
  find(panel, ".mode", HTMLElement).textContent = route.mode;
  find(panel, "code", HTMLElement).textContent = route.method;
  find(panel, ".summary", HTMLElement).textContent = summary;
  find(panel, ".docs", HTMLElement).textContent = paragraphs.join("\n\n");

  const input = find(panel, "textarea", HTMLTextAreaElement);
  // A stream starts with its first value.
  input.value = JSON.stringify(example(route.input), (name, value) => (name === "last_event_id" && value === "1" ? "0" : value), 2);
  input.rows = Math.min(input.value.split("\n").length, 16);
  input.hidden = input.value === "{}" && typeof route.input === "object" && "fields" in route.input;

  const send = find(panel, ".send", HTMLButtonElement);
  send.hidden = route.mode === "stream" || route.mode === "broadcast";
  send.onclick = () => run(panel, kind, route, key.value, "send");
  const subscribe = find(panel, ".subscribe", HTMLButtonElement);
  subscribe.hidden = route.mode === "call";
  subscribe.onclick = () => run(panel, kind, route, key.value, "subscribe");
  return panel;
}

document.title = `${schema.title} API`;
find(document, "h1", HTMLElement).textContent = document.title;
for (const kind of schema.kinds) {
  const section = instantiate("#kind");
  const key = find(section, "input", HTMLInputElement);
  key.value = String(example(kind.key));
  find(section, "h2", HTMLElement).textContent = kind.name;
  section.append(...kind.routes.map((route) => routePanel(kind, route, key)));
  find(document, "main", HTMLElement).append(section);
}
