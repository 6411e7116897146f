// The actor tree of one node, or the activations of all, loaded a level at a time.

import { ApiError, get, poll } from "./api.js";
import { form, h, panel, render } from "./dom.js";
import { path } from "./format.js";
import { Place } from "./place.js";
import { memberSelect, table } from "./table.js";

/** @import { Column, Page, Row } from "./api.js" */

const STEP = 50;
const TOP = "top";

/** @type {Column} */
const NODE = { key: "node", label: "Node", format: "node" };

/** @type {(row: Row) => string} An actor's ID is unique only on its node. */
const nameOf = (row) => `${row.address}/${row.id}`;

/**
 * Reads up to `wanted` actors of one node. `next` is set if it has more.
 * @param {AbortSignal} signal
 * @param {Record<string, unknown>} scope
 * @param {number} wanted
 * @returns {Promise<Page>}
 */
async function actorsOf(signal, scope, wanted) {
  /** @type {Page} */
  const found = { columns: [], rows: [], next: "0" };
  // A search returns a page when its time is up, even if the page is empty.
  while (found.next != null && found.rows.length < wanted && !signal.aborted) {
    const { columns, rows, next, node, address } = await get("actors", { ...scope, cursor: found.next, limit: Math.min(1000, wanted - found.rows.length) });
    found.rows.push(...rows.map((/** @type {Row} */ row) => ({ ...row, node, address })));
    Object.assign(found, { columns, next });
  }
  return found;
}

/**
 * Reads up to `wanted` grain activations of all members whose path contains `search`.
 * @param {AbortSignal} signal
 * @param {?string} search
 * @param {number} wanted
 * @returns {Promise<Page>}
 */
export async function activations(signal, search, wanted) {
  /** @type {Page} */
  const members = await get("tables/members", { limit: 1000 });
  /** @type {Row[]} */
  const missing = [];
  const pages = await Promise.all(members.rows.filter((member) => !member.departed).map(({ node, address }) =>
    actorsOf(signal, { grains: true, search, node: address }, wanted).catch((error) => {
      if (!(error instanceof ApiError)) throw error;
      missing.push({ node, detail: error.message.replace(`${node}: `, "") });
      return [];
    }))).then((found) => found.flat());
  const rows = pages.flatMap((page) => page.rows);
  const hasMore = rows.length > wanted || pages.some((page) => page.next != null);
  const [first, ...rest] = pages[0]?.columns ?? [];
  return { columns: first ? [first, NODE, ...rest] : [], rows: rows.slice(0, wanted), next: hasMore ? "" : null, missing };
}

/**
 * Adds a panel with the top-level actors of a node, or with grain activations.
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {{id: string, title: string, grains: boolean}} options
 */
export function actorTree(main, signal, { id, title, grains }) {
  const place = new Place(id);
  /** @type {() => Map<string, number>} The expanded actors by name, and how many children each shows. */
  const expanded = () => new Map([`${TOP} ${STEP}`, ...place.all("open")].map((text) => text.split(" ")).map(([name, shown]) => [name, Number(shown)]));
  const reset = () => {
    place.set({ open: [], filter: search.value, node: select.value });
    refresh();
  };
  const placeholder = grains ? "Filter by kind or key" : "Filter top-level paths";
  const search = h("input", { id: `${id}-filter`, type: "search", value: place.get("filter"), placeholder, "aria-label": "Filter" });
  const select = memberSelect(signal, grains ? "All nodes" : null, place.get("node"), reset);
  const body = panel(main, { id, title }, form(reset, search), select);

  /**
   * Returns the rows of a level, each followed by its expanded descendants.
   * @param {Page} page
   * @param {string} parent
   * @param {number} depth
   * @returns {Promise<Row[]>}
   */
  async function level(page, parent, depth) {
    const open = expanded();
    /** @type {(row: Row, wanted: number) => Promise<Row[]>} */
    const below = async (row, wanted) => level(await actorsOf(signal, { parent: row.id, node: row.address }, wanted), nameOf(row), depth + 1);
    const rows = await Promise.all(page.rows.map(async (row) => {
      const wanted = open.get(nameOf(row));
      return [{ ...row, depth, isOpen: Boolean(wanted) }, ...(wanted ? await below(row, wanted).catch(ignoreStopped) : [])];
    }));
    return [...rows.flat(), ...(page.next != null ? [{ more: parent, depth }] : [])];
  }

  /**
   * @param {string} parent
   * @param {number} shown 0 collapses the level.
   */
  function show(parent, shown) {
    const others = place.all("open").filter((text) => !text.startsWith(`${parent} `));
    place.set({ open: shown > 0 ? [...others, `${parent} ${shown}`] : others });
    refresh();
  }

  /** @type {(row: Row, column: Column) => ?HTMLElement} */
  const custom = (row, { key }) => {
    if (key !== "path") return row.more != null ? h("span") : null;
    const indent = Array.from({ length: row.depth }, () => h("span.indent"));
    if (row.more != null) {
      const onclick = () => show(row.more, (expanded().get(row.more) ?? 0) + STEP);
      return h("div.tree", {}, indent, h("span.toggle"), h("button.link", { onclick }, "Show more"));
    }
    const toggle = row.children === 0 ? h("span.toggle") : h("button.toggle",
      { "aria-expanded": String(row.isOpen), "aria-label": "Children", onclick: () => show(nameOf(row), row.isOpen ? 0 : STEP) }, row.isOpen ? "▾" : "▸");
    const name = row.depth === 0 ? path(row.path, row.kind) : h("span.path", { title: row.path }, row.path.split("/").at(-1));
    return h("div.tree", {}, indent, toggle, name);
  };

  const refresh = poll(signal, body, async () => {
    const node = select.value;
    if (!node && !grains) return;
    const filter = place.get("filter");
    const wanted = expanded().get(TOP) ?? STEP;
    const top = await (node ? actorsOf(signal, { grains, search: filter, node }, wanted) : activations(signal, filter, wanted));
    const rows = await level(top, TOP, 0);
    const empty = filter ? "Nothing matches" : grains ? "No grain is active" : "This node runs no actors other than grains";
    render(body, table({ ...top, rows }, { custom, empty }));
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
