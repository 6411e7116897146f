// Durable tasks: the counts of each type, and the tasks of the selected kind, which need a data token.

import { get, poll } from "./api.js";
import { callCell, failingFilter, keyLink, paged, repair } from "./data.js";
import { h, panel, render } from "./dom.js";
import { count } from "./format.js";
import { href } from "./place.js";
import { table } from "./table.js";

/** @import { Column, Row } from "./api.js" */
/** @import { Child } from "./dom.js" */

const PAGE_ROWS = 50;

/** @type {Column} */
const ACTIONS = { key: "actions", label: "Actions", format: "text" };

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {URLSearchParams} params
 */
export function tasksView(main, signal, params) {
  const kind = params.get("kind");
  const body = panel(main, { id: "tasks", title: "Tasks", hint: "Select a kind to see its tasks." });
  /** @type {(row: Row, column: Column) => Child} */
  const custom = (row, { key }) =>
    key === "kind" ? h("a", { href: href("tasks", { kind: row.kind }), "aria-current": row.kind === kind && "true" }, row.kind)
      : key === "failing" && row.failing > 0 && h("b.bad-text", {}, count(row.failing));
  poll(signal, body, async () =>
    render(body, table(await get("tables/tasks", { limit: 1000 }), { custom, empty: "This node has no task types" })), 3000);
  if (kind != null) list(main, signal, kind, params.has("failing"));
}

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {string} kind
 * @param {boolean} failing
 */
function list(main, signal, kind, failing) {
  const filter = failingFilter("tasks", kind, failing);
  const body = panel(main, { id: "task-list", title: `Tasks of ${kind}` }, filter, h("button", { onclick: () => restart() }, "Refresh"));
  const report = h("div", { id: "task-outcome", role: "status" });
  /** @type {(row: Row, action: string) => Promise<void>} */
  const apply = (row, action) => repair(report, { kind, key_hex: row.key_hex, action, call: row.id });
  /** @type {(row: Row) => HTMLElement} */
  const buttons = (row) => h("span", {},
    h("button.retry", { disabled: row.node != null, title: "End the delay", onclick: () => apply(row, "retry") }, "Retry"), " ",
    h("button.cancel", { onclick: () => confirm(`Cancel the task ${row.name} of ${row.key}?`) && apply(row, "drop") }, "Cancel"));
  /** @type {(row: Row, column: Column) => Child} */
  const custom = (row, column) => (column === ACTIONS ? buttons(row) : column.key === "key" ? keyLink(kind, row) : callCell(row, column));
  const restart = paged(body, signal,
    (cursor) => get("data/tasks", { kind, failing, cursor, limit: PAGE_ROWS }),
    (page) => {
      const columns = [...page.columns.filter(({ key }) => key !== "id"), ACTIONS];
      return [...table({ ...page, columns }, { custom, empty: "No tasks" }), report];
    });
}
