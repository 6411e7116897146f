// Sagas: the suspended ones, those of a kind by status, and the steps of one. The steps need a data token.

import { ApiError, get, poll, post } from "./api.js";
import { loader, paged } from "./data.js";
import { form, h, panel, render } from "./dom.js";
import { count, dateTime, seconds, status } from "./format.js";
import { href } from "./place.js";
import { table } from "./table.js";

/** @import { Column, Row } from "./api.js" */
/** @import { Child } from "./dom.js" */

const STATUSES = ["all", "running", "compensating", "suspended", "completed", "compensated", "abandoned"];
const IN_PROGRESS = ["running", "compensating", "suspended"];

/** @type {(kind: string) => (row: Row, column: Column) => Child} */
const cells = (kind) => (row, { key, format }) => {
  if (row[key] == null) return null;
  if (key === "id") return h("a.path", { href: href("sagas", { kind: row.kind ?? kind, id: row.id }) }, row.id);
  if (format === "time") return dateTime(row[key]);
  return format === "text" && key !== "kind" && h("span.wrap", {}, row[key]);
};

/** @type {(main: Element, ...steps: Child[]) => void} */
function trail(main, ...steps) {
  const all = [h("a", { href: "#sagas" }, "Sagas"), ...steps];
  main.append(h("ol.trail.span-12", {}, all.map((step) => h("li", {}, step))));
}

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 */
function overview(main, signal) {
  const kinds = panel(main, { id: "saga-kinds", title: "Sagas", hint: "Select a kind to list its sagas." });
  const body = panel(main, { id: "sagas", title: "Suspended sagas" });
  const columns = [["kind", "Kind", "text"], ["id", "ID", "text"], ["status", "Status", "status"], ["reason", "Reason", "text"]]
    .map(([key, label, format]) => ({ key, label, format }));
  poll(signal, body, async () => {
    /** @type {{rows: Row[], is_complete: boolean, kinds: string[]}} */
    const page = await get("sagas");
    const links = page.kinds.map((kind) => h("a", { href: href("sagas", { kind }) }, kind));
    render(kinds, links.length > 0 ? h("p.facts", {}, links) : h("p.empty", {}, "This node hosts no saga"));
    const notes = page.is_complete ? [] : [{ text: "More sagas are suspended." }];
    render(body, table({ columns, rows: page.rows, notes, next: null }, { custom: cells(""), empty: "No saga is suspended" }));
  }, 5000);
}

/**
 * Applies an action to all selected sagas, a page at a time.
 * @param {{kind: string, status: string, action: string}} request
 * @param {Element} report
 * @returns {Promise<void>}
 */
async function bulk(request, report) {
  let applied = 0;
  let failed = 0;
  let skipped = 0;
  try {
    for (let cursor = ""; cursor != null;) {
      const page = await post("sagas/bulk", { ...request, cursor });
      applied += page.applied;
      failed += page.failed;
      skipped += page.skipped;
      cursor = page.next;
      render(report, `Applied to ${count(applied)}`, failed > 0 && `, failed for ${count(failed)}`,
        skipped > 0 && `, skipped ${count(skipped)} that may repeat a step`);
    }
  } catch (error) {
    render(report, h("span.bad-text", {}, error instanceof ApiError ? error.message : "Cannot reach the admin server."));
  }
}

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {string} kind
 * @param {string} selected
 */
function list(main, signal, kind, selected) {
  trail(main, kind);
  const onchange = () => (location.hash = href("sagas", { kind, status: filter.value }));
  const filter = h("select", { id: "saga-status", "aria-label": "Status", onchange },
    STATUSES.map((name) => h("option", { value: name, selected: name === selected }, name)));
  const report = h("span", { id: "saga-outcome", role: "status" });
  /** @type {(action: string, label: string) => HTMLElement} */
  const button = (action, label) => {
    const onclick = async () => {
      if (!confirm(`${label} ${selected} sagas of ${kind}?`)) return;
      await bulk({ kind, status: selected, action }, report);
      restart();
    };
    return h("button", { id: `${action}-all`, onclick }, label);
  };
  const body = panel(main, { id: "saga-list", title: kind }, report, filter,
    selected === "suspended" && button("resume", "Resume all"), IN_PROGRESS.includes(selected) && button("cancel", "Cancel all"));
  const restart = paged(body, signal,
    (cursor) => get("sagas/list", { kind, status: selected, cursor }),
    (page) => table(page, { custom: cells(kind), empty: "No such saga" }));
}

/**
 * @param {Row} saga
 * @returns {Child[]}
 */
function summary(saga) {
  /** @type {(child: Row) => HTMLElement} */
  const link = ({ kind, id }) => h("div", {}, h("a.path", { href: href("sagas", { kind, id }) }, id), h("span.faint", {}, kind));
  /** @type {(term: string, ...value: (Child | Child[])[]) => Child[]} */
  const fact = (term, ...value) => (value[0] ? [h("dt", {}, term), h("dd", {}, ...value)] : []);
  return [
    h("p.facts", {}, status(saga.status), saga.progress && h("b", {}, saga.progress)),
    saga.status === "suspended" && h("p.error", {}, saga.reason),
    h("dl", {},
      fact("Started", saga.started && dateTime(saga.started)),
      fact("Input", saga.input && h("span.path", {}, saga.input)),
      fact("Result", saga.result && h("span.path", {}, saga.result)),
      fact("Children", saga.children.length > 0 && saga.children.map(link))),
  ];
}

/**
 * Shows the steps with the time that each took, and then the signals that no step has received.
 * @param {Row} saga
 * @returns {HTMLElement}
 */
function timeline(saga) {
  /** @type {(tone: string, row: Row, ...notes: (string | false | null)[]) => HTMLElement} */
  const item = (tone, row, ...notes) => h(`li.${tone}`, {},
    h("span.faint", {}, row.ended == null ? "Now" : dateTime(row.ended)),
    h("div", {},
      h("b.path", {}, row.step),
      row.result && row.result !== "()" && h("div.path", {}, `→ ${row.result}`),
      h("div.faint", {}, notes.filter(Boolean).join(" · "))));
  /** @type {(row: Row, index: number) => HTMLElement} */
  const step = (row, index) => {
    const began = saga.rows[index - 1]?.ended ?? saga.started;
    const failures = row.failures > 0 && `Failed attempts: ${count(row.failures)}`;
    if (row.ended != null) return item(failures ? "warn" : "good", row, began && `Took ${seconds(Math.max(0, row.ended - began) / 1000)}`, failures);
    return item(saga.status === "suspended" ? "bad" : "neutral", row, saga.waits_until && `Waits until ${dateTime(saga.waits_until)}`, failures);
  };
  const items = [...saga.rows.map(step), ...saga.unread.map((/** @type {Row} */ row) => item("warn", row))];
  return items.length > 0 ? h("ol.timeline", {}, items) : h("p.empty", {}, "A saga that has ended keeps its steps only if its kind has a RETENTION");
}

/**
 * @param {Row} saga
 * @param {() => void} reload
 * @returns {HTMLElement}
 */
function actions({ kind, id, status: word, signals }, reload) {
  const report = h("span.bad-text", { id: "saga-outcome", role: "status" });
  /** @type {(question: string, path: string, fields: () => object) => Promise<void>} */
  const send = async (question, path, fields) => {
    try {
      const body = { kind, id, ...fields() };
      if (!confirm(question)) return;
      await post(path, body);
      reload();
    } catch (error) {
      render(report, error instanceof ApiError || error instanceof SyntaxError ? error.message : "Cannot reach the admin server.");
    }
  };
  /** @type {(action: string, label: string) => HTMLElement} */
  const button = (action, label) => h("button", { id: `saga-${action}`, onclick: () => send(`${label} ${id}?`, "sagas", () => ({ action })) }, label);
  const name = h("select", { "aria-label": "Signal" }, signals.map((/** @type {string} */ one) => h("option", { value: one }, one)));
  const value = h("input", { id: "signal-value", required: true, placeholder: "JSON value", "aria-label": "JSON value" });
  const signal = () => send(`Send ${name.value} to ${id}?`, "data/signal", () => ({ name: name.value, value: JSON.parse(value.value) }));
  const isOpen = word !== "compensating";
  return h("div.actions", {},
    word === "suspended" && button("resume", "Resume"),
    isOpen && button("cancel", "Cancel"),
    isOpen && signals.length > 0 && form(signal, name, value, h("button", { id: "saga-signal" }, "Send signal")),
    report);
}

/**
 * @param {Element} main
 * @param {string} kind
 * @param {string} id
 */
function steps(main, kind, id) {
  trail(main, h("a", { href: href("sagas", { kind }) }, kind), h("span.path", {}, id));
  const body = panel(main, { id: "saga-steps", title: "Saga" }, h("button", { onclick: () => reload() }, "Refresh"));
  const reload = loader(body, async () => {
    const saga = await get("data/saga", { kind, id });
    return [summary(saga), timeline(saga), IN_PROGRESS.includes(saga.status) && actions(saga, reload)];
  });
}

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {URLSearchParams} params
 */
export function sagasView(main, signal, params) {
  const kind = params.get("kind");
  const id = params.get("id");
  if (kind == null) overview(main, signal);
  else if (id == null) list(main, signal, kind, params.get("status") ?? "all");
  else steps(main, kind, id);
}
