// Stored grains: kinds, keys, one grain's state and history, and waiting calls. These need a data token.

import { ApiError, get, hasToken, isConnectionError, poll, post, setToken, setTokensOf } from "./api.js";
import { form, h, panel, render } from "./dom.js";
import { bytes, count, dateTime, status } from "./format.js";
import { Place, href } from "./place.js";
import { pager, table } from "./table.js";

/** @import { Column, Page, Row } from "./api.js" */
/** @import { Child } from "./dom.js" */

const PAGE_ROWS = 50;
const EVENT_ROWS = 20;
const ENTRY_ROWS = 20;
const RETRY_MS = 2000;

/** @type {(kind: string, row: Row) => HTMLElement} */
export const keyLink = (kind, row) => h("a.path.wrap", { href: href("data", { kind, key_hex: row.key_hex }) }, row.key || '""');

/**
 * Returns a function that runs `load` and shows its result in `body`. Without a valid data token, it asks for one.
 * Stored data is read only on request, because each read costs the store a query. A failed connection is retried.
 * @param {Element} body
 * @param {() => Promise<(Child | Child[])[]>} load
 * @returns {() => Promise<void>}
 */
export function loader(body, load) {
  let latest = 0;
  const run = async () => {
    const attempt = ++latest;
    if (!body.hasChildNodes()) render(body, h("p.empty", {}, "Loading…"));
    const content = await load().catch((error) => {
      if (isConnectionError(error)) setTimeout(() => attempt === latest && body.isConnected && run(), RETRY_MS);
      if (error instanceof ApiError && error.status === 401) return [tokenForm("The admin token cannot read stored data. Enter the token that the node has in AKT_DATA_READ_TOKEN.")];
      return [h("p.error", {}, error instanceof ApiError ? error.message : "Cannot reach the admin server.")];
    });
    if (attempt !== latest) return;
    body.replaceChildren();
    render(body, ...content);
  };
  run();
  return run;
}

/**
 * @param {string} prompt
 * @returns {HTMLElement}
 */
function tokenForm(prompt) {
  const input = h("input", { id: "data-token", type: "password", autocomplete: "off", required: true, "aria-label": "Data token", placeholder: "Data token" });
  const submit = () => {
    if (!setTokensOf(input.value.trim())) setToken(input.value.trim(), "data");
    dispatchEvent(new HashChangeEvent("hashchange"));
  };
  return h("div.unlock", {},
    h("p", {}, prompt),
    form(submit, input, h("button", {}, "Continue")),
    hasToken("data") && h("p.error", {}, "The token was rejected."));
}

/**
 * Adds the path to the current view.
 * @param {Element} main
 * @param {...Child} steps
 * @returns {HTMLElement}
 */
function trail(main, ...steps) {
  const all = [h("a", { href: "#data" }, "Stored grains"), ...steps];
  return main.appendChild(h("ol.trail.span-12", {}, all.map((step) => h("li", {}, step))));
}

/** @param {Element} main */
function kinds(main) {
  const refresh = h("button", { onclick: () => reload() }, "Count again");
  const body = panel(main, { id: "stored-kinds", title: "Stored grains", hint: "Browsing activates nothing." }, refresh);
  /** @type {(row: Row, column: Column) => Child} */
  const custom = (row, { key }) => {
    if (key === "bytes" && row.bytes) return bytes(row.bytes);
    if (key !== "kind") return null;
    return row.is_hosted
      ? h("a", { href: href("data", { kind: row.kind }) }, row.kind)
      : h("span", {}, row.kind, h("span.faint", {}, " · not hosted by this node"));
  };
  const reload = loader(body, async () => {
    /** @type {Page} */
    const page = await get("data/kinds");
    const columns = page.columns.map((column) => (column.key === "bytes" ? { ...column, label: "Size" } : column));
    return table({ ...page, columns }, { custom, empty: "No durable kinds" });
  });
}

/**
 * Shows the pages of a list. A filter can leave a page empty, and then the next one is read at once.
 * @param {Element} body
 * @param {AbortSignal} signal
 * @param {(cursor: ?string) => Promise<Page>} read
 * @param {(page: Page) => Child[]} show
 * @returns {() => void} Returns to the first page.
 */
export function paged(body, signal, read, show) {
  const place = new Place(body.id);
  /** @param {string[]} cursor */
  const go = (cursor) => {
    if (signal.aborted) return;
    place.set({ cursor });
    reload();
  };
  const reload = loader(body, async () => {
    const cursors = place.all("cursor");
    let page = await read(cursors.at(-1) ?? null);
    while (page.rows.length === 0 && page.next && !signal.aborted) page = await read(page.next);
    return [show(page), pager(cursors, page.next, go)];
  });
  return () => go([]);
}

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {string} kind
 */
function keys(main, signal, kind) {
  trail(main, kind);
  const place = new Place("stored-keys");
  const filter = () => {
    place.set({ prefix: prefix.value });
    restart();
  };
  const prefix = h("input", { id: "prefix", type: "search", value: place.get("prefix"), placeholder: "Key prefix", "aria-label": "Key prefix" });
  const open = h("button", { type: "button", onclick: () => (location.hash = href("data", { kind, key: prefix.value })) }, "Open key");
  const body = panel(main, { id: "stored-keys", title: "Keys" },
    h("a", { href: href("calls", { kind }) }, "Reminders and sends"), form(filter, prefix, h("button", {}, "Filter"), open));
  const restart = paged(body, signal,
    (cursor) => get("data/keys", { kind, prefix: place.get("prefix") ?? "", cursor, limit: PAGE_ROWS }),
    (page) => table(page, { custom: (row, { key }) => key === "key" && keyLink(kind, row), empty: "No such grain is stored" }));
}

/**
 * Formats JSON as indented text, with a class for each type of value.
 * @param {unknown} value
 * @param {string} [indent]
 * @returns {Child[]}
 */
function json(value, indent = "") {
  if (value === null || typeof value !== "object") return [h(`span.json-${typeof value}`, {}, JSON.stringify(value))];
  const isArray = Array.isArray(value);
  const [open, close] = isArray ? "[]" : "{}";
  const entries = Object.entries(value);
  if (entries.length === 0) return [open + close];
  const inner = `${indent}  `;
  const lines = entries.flatMap(([name, item], index) =>
    [`${index > 0 ? "," : ""}\n${inner}${isArray ? "" : `${JSON.stringify(name)}: `}`, h("span", {}, json(item, inner))]);
  return [open, ...lines, `\n${indent}${close}`];
}

/** Beyond this size, a state is plain text, because a node per value would freeze the page. */
const HIGHLIGHTED_CHARS = 100e3;

/**
 * @param {Row} grain
 * @returns {Child[]}
 */
function state(grain) {
  const text = JSON.stringify(grain.state, null, 2);
  const word = grain.problem ? "corrupt" : grain.exists ? "stored" : "not stored";
  return [
    h("p.facts", {}, status(word),
      grain.at != null && h("b", {}, `After event ${count(grain.at)} of ${count(grain.last_event)}`),
      grain.at != null && h("a", { href: href("data", { kind: grain.kind, key_hex: grain.key_hex }) }, "Show the current state"),
      !grain.exists && "This is the initial state.",
      grain.at == null && h("span.faint", {}, "Version ", h("span.path", {}, grain.version))),
    grain.problem && h("p.error", {}, `The grain cannot be loaded: ${grain.problem}`),
    (grain.state != null || !grain.problem) && h("pre", {}, text.length > HIGHLIGHTED_CHARS ? text : json(grain.state)),
  ];
}

/** @type {(row: Row, column: Column) => Child} */
export function callCell(row, { key, format }) {
  if (row[key] == null) return null;
  if (format === "time") return dateTime(row[key]) + (key === "due" && row.repeat ? `, repeats ${row.repeat}` : "");
  if (key === "call" || key === "error") return h("span.path.wrap", {}, row[key]);
  return key === "id" && h("span.path.faint", {}, row.id);
}

/**
 * Changes stored data and reloads the view, or shows in `report` why that failed.
 * @param {Element} report
 * @param {Row} change
 */
export async function repair(report, change) {
  try {
    await post("data/repair", change);
    dispatchEvent(new HashChangeEvent("hashchange"));
  } catch (error) {
    const needsToken = error instanceof ApiError && [401, 403].includes(error.status);
    render(report, h("p.error", {}, error instanceof ApiError ? error.message : "Cannot reach the admin server."));
    if (needsToken) report.append(tokenForm("This changes stored data. Enter the token that the node has in AKT_DATA_WRITE_TOKEN."));
    report.scrollIntoView({ block: "nearest" });
  }
}

/**
 * Lists a grain's failed calls, each with a button that sends it again.
 * @param {Row} grain
 * @returns {HTMLElement}
 */
function failedCalls({ kind, key_hex, failed_calls: page }) {
  const report = h("div", { id: "retry-outcome", role: "status" });
  /** @param {Row} row */
  const retry = async (row) => {
    if (!confirm(`Send ${row.call} again? Its handler repeats any changes that it made before it failed.`)) return;
    await repair(report, { kind, key_hex, action: "retry", call: row.id });
  };
  /** @type {(row: Row, column: Column) => Child} */
  const custom = (row, column) => (column.key === "retry" ? h("button", { onclick: () => retry(row) }, "Retry") : callCell(row, column));
  const columns = [...page.columns, { key: "retry", label: "Action", format: "text" }];
  return h("div", {}, table({ ...page, columns }, { custom }), report);
}

/**
 * Shows the latest events first, starting at the selected one.
 * @param {Element} body
 * @param {Row} grain
 */
function history(body, grain) {
  const { kind, key_hex, last_event: last } = grain;
  /** @type {(row: Row, column: Column) => Child} */
  const custom = (row, { key }) => {
    if (key === "time") return dateTime(row.time);
    if (key === "event") return row.error ? h("span.bad-text", {}, row.error) : h("span.path.wrap", {}, JSON.stringify(row.event));
    const link = { href: href("data", { kind, key_hex, at: row.number }), title: "Show the state after this event", "aria-current": row.number === grain.at && "true" };
    return grain.is_event_sourced && h("a", link, count(row.number));
  };
  const selected = grain.at ?? grain.problem_event ?? last;
  const place = new Place(body.id);
  let page = Number(place.get("page") ?? Math.floor((last - Math.max(selected, 1)) / EVENT_ROWS));
  /** @param {number} step */
  const go = (step) => {
    page += step;
    place.set({ page });
    reload();
  };
  const reload = loader(body, async () => {
    const to = last - page * EVENT_ROWS;
    const after = Math.max(0, to - EVENT_ROWS);
    /** @type {Page} */
    const events = await get("data/events", { kind, key_hex, typed: "true", cursor: after, limit: EVENT_ROWS });
    // Large events take several requests.
    for (let cursor = events.next; cursor && Number(cursor) < to; ) {
      /** @type {Page} */
      const more = await get("data/events", { kind, key_hex, typed: "true", cursor, limit: to - Number(cursor) });
      events.rows.push(...more.rows);
      cursor = more.next;
    }
    const rows = events.rows.filter((row) => row.number <= to).reverse();
    const columns = events.columns.filter(({ key }) => key !== "error");
    const hasOlder = after > 0 && rows.at(-1)?.number === after + 1;
    return [
      table({ ...events, columns, rows }, { custom, empty: "The events were deleted" }),
      (page > 0 || hasOlder) && h("div.pager", {},
        h("button", { disabled: page === 0, onclick: () => go(-1) }, "Newer"),
        h("button", { disabled: !hasOlder, onclick: () => go(1) }, "Older")),
    ];
  });
}

/**
 * Shows a durable map or log, a page at a time.
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {Row} grain
 * @param {string} field
 */
function collection(main, signal, { kind, key_hex, collections }, field) {
  const place = new Place(`entries-${field}`);
  const onchange = () => {
    place.set({ reverse: reverse.checked });
    restart();
  };
  const reverse = h("input", { id: `reverse-${field}`, type: "checkbox", checked: place.get("reverse") != null, onchange });
  const body = panel(main, { id: `entries-${field}`, title: field, hint: `Length: ${count(collections[field])}` }, h("label.check", {}, reverse, "Last first"));
  /** @type {(row: Row, column: Column) => Child} */
  const custom = (row, { key }) =>
    key === "key" ? h("span.path", {}, row.key)
      : row.error ? h("span.bad-text", {}, row.error) : h("span.path.wrap", {}, JSON.stringify(row.value));
  const restart = paged(body, signal,
    (cursor) => get("data/entries", { kind, key_hex, field, reverse: reverse.checked, cursor, limit: ENTRY_ROWS }),
    (page) => table({ ...page, columns: page.columns.filter(({ key }) => key !== "error") }, { custom, empty: "No entries" }));
}

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {URLSearchParams} params
 */
function entity(main, signal, params) {
  const query = Object.fromEntries(["kind", "key", "key_hex", "at"].map((name) => [name, params.get(name)]));
  const name = h("span.path", { id: "stored-key" }, query.key);
  trail(main, h("a", { href: href("data", { kind: query.kind }) }, query.kind), name);
  const refresh = h("button", { onclick: () => dispatchEvent(new HashChangeEvent("hashchange")) }, "Refresh");
  const body = panel(main, { id: "stored-state", title: "State" }, refresh);
  loader(body, async () => {
    const grain = await get("data/entity", { ...query, typed: "true" });
    if (signal.aborted) return [];
    render(name, grain.key);
    if (grain.last_event > 0) {
      body.parentElement?.classList.replace("span-12", "span-5");
      const hint = grain.is_event_sourced ? "Select an event to see the state after it." : "";
      history(panel(main, { id: "stored-events", title: "Events", span: 7, hint }), grain);
    }
    for (const field of Object.keys(grain.collections ?? {})) collection(main, signal, grain, field);
    render(panel(main, { id: "stored-calls", title: "Reminders and sends" }), table(grain.calls, { custom: callCell, empty: "Nothing is waiting" }));
    if (grain.failed_calls.rows.length > 0) {
      const failed = panel(main, { id: "stored-failures", title: "Failed calls", hint: "Their handlers returned an error." });
      render(failed, failedCalls(grain));
    }
    return state(grain);
  });
}

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {URLSearchParams} params
 */
export function dataView(main, signal, params) {
  const kind = params.get("kind");
  if (kind == null) kinds(main);
  else if (params.has("key") || params.has("key_hex")) entity(main, signal, params);
  else keys(main, signal, kind);
}

/**
 * Returns a checkbox that opens the view with or without its filter.
 * @param {string} view
 * @param {string} kind
 * @param {boolean} checked
 * @returns {HTMLElement}
 */
export function failingFilter(view, kind, checked) {
  const onchange = () => (location.hash = href(view, { kind, failing: checked ? null : true }));
  return h("label.check", {}, h("input", { id: "failing", type: "checkbox", checked, onchange }), "Only failing");
}

/**
 * The backlog of each kind, and the waiting calls of the selected one.
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {URLSearchParams} params
 */
export function callsView(main, signal, params) {
  const kind = params.get("kind");
  const backlog = panel(main, { id: "backlog", title: "Reminders and sends", hint: "Select a kind to see its calls." });
  /** @type {(row: Row, column: Column) => Child} */
  const custom = (row, { key }) =>
    key === "kind" ? h("a", { href: href("calls", { kind: row.kind }), "aria-current": row.kind === kind && "true" }, row.kind)
      : (key === "failing" || key === "suspended") && row[key] > 0 && h("b.bad-text", {}, count(row[key]));
  poll(signal, backlog, async () =>
    render(backlog, table(await get("tables/backlog", { limit: 1000 }), { custom, empty: "This node hosts no durable kind" })), 3000);
  if (kind == null) return;
  const failing = params.has("failing");
  const body = panel(main, { id: "waiting-calls", title: `Waiting for ${kind}` }, failingFilter("calls", kind, failing));
  paged(body, signal,
    (cursor) => get("data/calls", { kind, failing, cursor, limit: PAGE_ROWS }),
    (page) => table(page, { custom: (row, column) => (column.key === "key" ? keyLink(kind, row) : callCell(row, column)), empty: "Nothing is waiting" }));
}

/**
 * Shows what needs an operator. The panel is hidden while nothing does.
 * @param {Element} main
 * @param {AbortSignal} signal
 */
export function attention(main, signal) {
  const body = panel(main, { id: "attention", title: "Needs attention" });
  const section = /** @type {HTMLElement} */ (body.parentElement);
  section.classList.add("attention");
  section.hidden = true;
  /** @type {(row: Row) => string | undefined} */
  const target = ({ topic, subject: kind, status: word, kind: owner }) => ({
    calls: href("calls", { kind, failing: word === "failing" ? true : null }),
    tasks: href("tasks", { kind, failing: true }),
    running_tasks: href("tasks", { kind: owner }),
    sagas: href("sagas", { kind, status: "suspended" }),
    projections: "#table/projections",
    indexes: "#table/indexes",
  })[/** @type {string} */ (topic)];
  /** @type {(row: Row) => Promise<void>} */
  const end = async ({ subject: path }) => {
    if (!confirm(`End the activation of ${path}? Its running call fails, and it loses whatever is not stored.`)) return;
    await post("activations/end", { path }).catch((/** @type {Error} */ error) => alert(error.message));
  };
  /** @type {(row: Row) => Child} */
  const endButton = (row) =>
    row.topic === "grains" && row.status === "stuck" && h("button.end-activation", { onclick: () => end(row) }, "End activation");
  /** @type {(row: Row, column: Column) => Child} */
  const custom = (row, { key }) =>
    key === "problem" ? h("span.wrap", {}, row.problem, " ", endButton(row)) : key === "subject" && target(row) && h("a", { href: target(row) }, row.subject);
  poll(signal, body, async () => {
    /** @type {Page} */
    const page = await get("tables/attention");
    section.hidden = page.rows.length === 0;
    render(body, table(page, { custom }));
  }, 3000);
}
