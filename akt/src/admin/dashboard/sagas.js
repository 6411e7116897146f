// Sagas: the suspended ones, those of a kind by status, and the steps of one. The steps need a data token.

import { ApiError, get, poll, post } from "./api.js";
import { href, loader, paged } from "./data.js";
import { h, panel, render } from "./dom.js";
import { count, dateTime, status } from "./format.js";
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
 * @param {Element} main
 * @param {string} kind
 * @param {string} id
 */
function steps(main, kind, id) {
  trail(main, h("a", { href: href("sagas", { kind }) }, kind), h("span.path", {}, id));
  const body = panel(main, { id: "saga-steps", title: "Steps" }, h("button", { onclick: () => reload() }, "Refresh"));
  const reload = loader(body, async () => {
    const saga = await get("data/saga", { kind, id });
    return [
      h("p.facts", {}, status(saga.status), saga.progress && h("b", {}, saga.progress)),
      saga.status === "suspended" && h("p.error", {}, saga.reason),
      table(saga, { custom: cells(kind), empty: "A saga that has ended keeps its steps only if its kind has a RETENTION" }),
    ];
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
