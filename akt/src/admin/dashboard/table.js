// Shows any table of the API from its column descriptions.

import { get, poll } from "./api.js";
import { h, panel, render } from "./dom.js";
import { cell } from "./format.js";
import { Place } from "./place.js";

/** @import { Column, Page, Row, Table } from "./api.js" */
/** @import { Child } from "./dom.js" */

const PAGE_ROWS = 50;
const REMARKS = 4;

/** @type {(column: Column) => boolean} */
const isNumber = ({ format }) => ["count", "rate", "seconds"].includes(format);

/** @type {(column: Column) => string} */
const classes = (column) => (isNumber(column) ? "number" : column.format === "path" ? "wide" : "");

/**
 * @param {Page} page
 * @param {object} [options]
 * @param {(key: string, reverse: boolean) => void} [options.onSort]
 * @param {(row: Row, column: Column) => Child} [options.custom] Replaces the content of a cell.
 * @param {string} [options.empty]
 * @returns {Child[]}
 */
export function table(page, { onSort, custom, empty = "None" } = {}) {
  const head = page.columns.map((column) => {
    const isSorted = page.sort === column.key;
    const order = (isNumber(column) || column.format === "time") !== Boolean(page.reverse) ? "descending" : "ascending";
    const label = onSort ? h("button", { type: "button", onclick: () => onSort(column.key, isSorted && !page.reverse) }, column.label) : column.label;
    return h(`th.${classes(column)}`, { scope: "col", "aria-sort": onSort && isSorted && order }, label);
  });
  const rows = page.rows.map((row) => {
    // A row with a remark, such as that of an unreachable member, shows it in place of its empty cells.
    const shown = row.detail ? page.columns.findLastIndex(({ key }) => row[key]) + 1 : page.columns.length;
    const cells = page.columns.slice(0, shown).map((column) =>
      h(`td.${classes(column)}`, {}, custom?.(row, column) || cell(column.format, row[column.key], row.kind)));
    return h("tr", {}, cells, row.detail && h("td.remark", { colspan: page.columns.length - shown }, row.detail));
  });
  return [
    h("div.scroll", {}, h("table", {}, h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows))),
    rows.length === 0 && h("p.empty", {}, empty),
    remarks(page),
  ];
}

/**
 * Lists the members that are missing from a result, and its notes.
 * @param {Pick<Page, "notes" | "missing">} page
 * @returns {Child}
 */
export function remarks({ notes = [], missing = [] }) {
  /** @type {(selector: string, texts: string[]) => HTMLElement[]} */
  const first = (selector, texts) => {
    const rest = texts.slice(REMARKS);
    const more = rest.length > 0 ? [h(selector, { title: rest.join("\n") }, `and ${rest.length} more`)] : [];
    return [...texts.slice(0, REMARKS).map((text) => h(selector, {}, text)), ...more];
  };
  const lines = [
    ...first("span.missing", missing.map((entry) => `${entry.node}: ${entry.detail}`)),
    ...first("span", notes.map((note) => (note.node ? `${note.node}: ${note.text}` : note.text))),
  ];
  return lines.length > 0 && h("p.notes", {}, lines);
}

/**
 * @param {string[]} cursors Those of the pages after the first, up to the current one.
 * @param {?string} next
 * @param {(cursors: string[]) => void} go
 * @returns {Child}
 */
export function pager(cursors, next, go) {
  return (cursors.length > 0 || next != null) && h("div.pager", {},
    h("button", { disabled: cursors.length === 0, onclick: () => go(cursors.slice(0, -1)) }, "Previous"),
    `Page ${cursors.length + 1}`,
    h("button", { disabled: next == null, onclick: () => go([...cursors, next ?? ""]) }, "Next"));
}

/**
 * Returns a selector of the live members, which keeps itself up to date.
 * @param {AbortSignal} signal
 * @param {?string} all The label of the option without a value.
 * @param {?string} address The member that is selected at first.
 * @param {() => void} onchange
 * @returns {HTMLSelectElement}
 */
export function memberSelect(signal, all, address, onchange) {
  const select = h("select", { "aria-label": "Node", onchange },
    all && h("option", { value: "" }, all), address && h("option", { value: address, selected: true }, address));
  poll(signal, null, async () => {
    /** @type {Page} */
    const { rows } = await get("tables/members", { limit: 1000 });
    if (signal.aborted) return;
    const before = select.value;
    const options = rows.filter((row) => !row.departed || row.address === before);
    render(select, all && h("option", { value: "" }, all), options.map((row) => h("option", { value: row.address }, row.node)));
    select.value = before;
    if (select.selectedIndex < 0) select.selectedIndex = 0;
    if (select.value !== before) onchange();
  }, 5000);
  return select;
}

/**
 * The view of one table, with sorting and paging.
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {Table} description
 */
export function tableView(main, signal, { name, title, description, scope }) {
  const place = new Place(name);
  /** @param {import("./place.js").Changes} changes */
  const go = (changes) => {
    place.set({ cursor: [], ...changes });
    refresh();
  };
  /** @type {(sort: string, reverse: boolean) => void} */
  const onSort = (sort, reverse) => go({ sort, reverse });
  /** @type {?HTMLSelectElement} */
  const select = scope === "each_member" ? memberSelect(signal, "All nodes", place.get("node"), () => go({ node: select?.value })) : null;
  const body = panel(main, { id: name, title, hint: description }, select);
  const refresh = poll(signal, body, async () => {
    const cursors = place.all("cursor");
    const order = { sort: place.get("sort"), reverse: place.get("reverse") };
    /** @type {Page} */
    const page = await get(`tables/${name}`, { ...order, node: place.get("node"), cursor: cursors.at(-1), limit: PAGE_ROWS });
    render(body, table(page, { onSort }), pager(cursors, page.next, (cursor) => go({ cursor })));
  });
}
