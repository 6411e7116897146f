// The actor tree of one node, loaded a level at a time.

import { ApiError, get, poll } from "./api.js";
import { form, h, panel, render } from "./dom.js";
import { path } from "./format.js";
import { memberSelect, table } from "./table.js";

/** @import { Column, Row } from "./api.js" */

const STEP = 50;
const TOP = "";

/**
 * Adds a panel with the top-level actors of a node, or with its grain activations.
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {{id: string, title: string, grains: boolean}} options
 */
export function actorTree(main, signal, { id, title, grains }) {
  /** The expanded actors by ID, and how many children each shows. */
  let open = new Map([[TOP, STEP]]);
  /** @type {Column[]} */
  let columns = [];
  /** @type {?string} */
  let filter = null;
  const reset = () => {
    open = new Map([[TOP, STEP]]);
    filter = search.value || null;
    refresh();
  };
  const search = h("input", { type: "search", placeholder: grains ? "Filter by kind or key" : "Filter top-level paths", "aria-label": "Filter" });
  const select = memberSelect(signal, null, reset);
  const body = panel(main, { id, title }, form(reset, search), select);

  /**
   * Returns the rows of a level, each followed by its expanded descendants.
   * @param {string} parent
   * @param {number} depth
   * @returns {Promise<Row[]>}
   */
  async function level(parent, depth) {
    const wanted = open.get(parent) ?? 0;
    const scope = parent === TOP ? { grains, search: filter } : { parent };
    /** @type {Row[]} */
    const found = [];
    /** @type {?string} */
    let cursor = "0";
    // A search returns a page when its time is up, even if the page is empty.
    while (cursor != null && found.length < wanted && !signal.aborted) {
      const page = await get("actors", { ...scope, node: select.value, cursor, limit: Math.min(1000, wanted - found.length) });
      found.push(...page.rows);
      ({ columns, next: cursor } = page);
    }
    const rows = await Promise.all(found.map(async (row) =>
      [{ ...row, depth }, ...(open.has(row.id) ? await level(row.id, depth + 1).catch(ignoreStopped) : [])]));
    return [...rows.flat(), ...(cursor != null ? [{ more: parent, depth }] : [])];
  }

  /**
   * @param {string} parent
   * @param {number} shown 0 collapses the level.
   */
  function show(parent, shown) {
    if (shown > 0) open.set(parent, shown);
    else open.delete(parent);
    refresh();
  }

  /** @type {(row: Row, column: Column) => ?HTMLElement} */
  const custom = (row, { key }) => {
    if (key !== "path") return row.more != null ? h("span") : null;
    const indent = Array.from({ length: row.depth }, () => h("span.indent"));
    if (row.more != null) {
      const onclick = () => show(row.more, (open.get(row.more) ?? 0) + STEP);
      return h("div.tree", {}, indent, h("span.toggle"), h("button.link", { onclick }, "Show more"));
    }
    const isOpen = open.has(row.id);
    const toggle = row.children === 0 ? h("span.toggle") : h("button.toggle",
      { "aria-expanded": String(isOpen), "aria-label": "Children", onclick: () => show(row.id, isOpen ? 0 : STEP) }, isOpen ? "▾" : "▸");
    const name = row.depth === 0 ? path(row.path, row.kind) : h("span.path", { title: row.path }, row.path.split("/").at(-1));
    return h("div.tree", {}, indent, toggle, name);
  };

  const refresh = poll(signal, body, async () => {
    if (!select.value) return;
    const rows = await level(TOP, 0);
    const empty = filter ? "Nothing matches" : grains ? "No grain is active on this node" : "This node runs no actors other than grains";
    render(body, table({ columns, rows, next: null }, { custom, empty }));
  }, 3000);
}

/**
 * @param {unknown} error
 * @returns {Row[]}
 */
function ignoreStopped(error) {
  if (error instanceof ApiError && error.status === 404) return [];
  throw error;
}
