// Grains: their distribution over the nodes, and the placement of one key.

import { activations, actorTree } from "./actors.js";
import { ApiError, get, poll } from "./api.js";
import { form, h, panel, render } from "./dom.js";
import { cell, color, count, node, path } from "./format.js";
import { grainHref, href } from "./place.js";
import { remarks } from "./table.js";

/** @import { Row } from "./api.js" */
/** @import { Child } from "./dom.js" */

/** With more nodes than this, only the bars show the distribution. */
const NODE_COLUMNS = 8;
const MATCHES = 20;

/**
 * Shows the number of activations by kind and node.
 * @param {Element} body
 * @param {AbortSignal} signal
 * @param {(kinds: string[]) => void} [seen]
 */
export function distribution(body, signal, seen) {
  poll(signal, body, async () => {
    let page = await get("tables/grains", { limit: 1000, sort: "node" });
    /** @type {Row[]} */
    const rows = page.rows;
    while (page.next) {
      page = await get("tables/grains", { limit: 1000, sort: "node", cursor: page.next });
      rows.push(...page.rows);
    }
    const nodes = [...new Map(rows.map((row) => [row.address, row.node]))];
    const columns = nodes.length > NODE_COLUMNS ? [] : nodes;
    const kinds = [...new Set(rows.map((row) => row.kind))].sort();
    seen?.(kinds);
    const lines = kinds.map((kind) => {
      const parts = rows.filter((row) => row.kind === kind);
      const total = parts.reduce((sum, row) => sum + row.active, 0);
      const on = (/** @type {string} */ address) => parts.find((row) => row.address === address)?.active;
      return h("tr", {}, h("td", {}, kind), h("td.share", {}, bar(parts, total)),
        columns.map(([address]) => h("td.number", {}, cell("count", on(address)))), h("td.number", {}, h("b", {}, count(total))));
    });
    const head = h("tr", {}, h("th", {}, "Kind"), h("th", {}, "Share"),
      columns.map(([, name]) => h("th.number", {}, node(name))), h("th.number", {}, "Total"));
    render(body, h("div.scroll", {}, h("table", {}, h("thead", {}, head), h("tbody", {}, lines))),
      kinds.length === 0 && h("p.empty", {}, "No member hosts a grain kind"), remarks(page));
  });
}

/**
 * @param {Row[]} parts
 * @param {number} total
 * @returns {SVGElement}
 */
function bar(parts, total) {
  let x = 0;
  const segments = parts.filter((part) => part.active > 0).map((part) => {
    const width = (100 * part.active) / total;
    x += width;
    return h(`rect.${color(part.node)}`, { x: `${x - width}%`, width: `${width}%`, height: "100%" });
  });
  const label = parts.map((part) => `${part.node}: ${count(part.active)}`).join(", ");
  return h("div", { title: label }, h("svg.bar", { role: "img", "aria-label": label }, segments));
}

/**
 * @param {string} kind
 * @param {string} key
 * @returns {Promise<Child[]>}
 */
async function explanation(kind, key) {
  const found = await get("explain", { kind, key });
  /** @type {(term: string, ...details: (Child | Child[])[]) => Child[]} */
  const entry = (term, ...details) => [h("dt", {}, term), h("dd", {}, ...details)];
  const active = found.activations.map((/** @type {Row} */ row) =>
    h("div", {}, node(row.node), h("span.faint", {}, `${count(row.processed)} handled, ${count(row.mailbox)} waiting, ${count(row.restarts)} ${row.restarts === 1 ? "restart" : "restarts"}`)));
  return [
    h("dl", {},
      entry("Grain", h("span.path", {}, found.path)),
      found.has_stored_state && entry("State", h("a", { id: "state-link", href: href("data", { kind, key }) }, "Show the stored state")),
      entry("Owner", found.owner ? [node(found.owner.node), h("span.faint", {}, found.owner.address)] : "None"),
      entry("Active on", active.length > 0 ? active : "No node that responded. The next call activates it."),
      entry("Host order", h("ol", {}, found.hosts.map((/** @type {Row} */ host) => h("li", {}, node(host.node))))),
      entry("Why", found.reason)),
    !found.is_agreed && h("p.error", {}, "The members disagree about the owner, so the grain may be moving."),
    remarks(found),
  ];
}

/**
 * Explains the grain with this key. If there is no kind, or the text is not a whole key, searches the activations for it.
 * @param {AbortSignal} signal
 * @param {string} kind
 * @param {string} text
 * @returns {Promise<Child[]>}
 */
async function locate(signal, kind, text) {
  let problem = "Enter a kind and a whole key to locate a grain that is not active.";
  try {
    if (kind) return await explanation(kind, text);
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 400)) throw error;
    problem = error.message;
  }
  const page = await activations(signal, text, 1000);
  const keyOf = (/** @type {Row} */ row) => row.path.slice(`/grain/${row.kind}/`.length);
  const found = [...new Map(page.rows.map((row) => [row.path, row])).values()].filter((row) => (!kind || row.kind === kind) && keyOf(row).includes(text));
  // `N142` means that grain, even if `N1422` is active too.
  const whole = found.filter((row) => `/${keyOf(row)}/`.includes(`/${text}/`));
  const matches = whole.length > 0 ? whole : found;
  if (matches.length === 0) return [h("p.error", {}, "No active grain has this text in its key. ", problem), remarks(page)];
  if (matches.length === 1 && page.next == null) return explanation(matches[0].kind, keyOf(matches[0]));
  const notes = matches.length > MATCHES || page.next != null ? [{ text: "More grains may match." }] : [];
  const links = matches.slice(0, MATCHES).map((row) => h("div", {}, path(row.path, row.kind)));
  return [h("dl", {}, h("dt", {}, "Matches"), h("dd", {}, links)), remarks({ ...page, notes })];
}

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {URLSearchParams} params
 */
export function grainsView(main, signal, params) {
  const wanted = { kind: params.get("kind") ?? "", key: params.get("key") ?? "" };
  const kinds = h("datalist", { id: "kinds" });
  const kind = h("input", { id: "kind", list: "kinds", value: wanted.kind, placeholder: "Any kind", "aria-label": "Kind" });
  const key = h("input", { id: "key", value: wanted.key, placeholder: "Key, or a part of it", title: "Put / between the fields of a key", "aria-label": "Key" });
  const find = () => (location.hash = grainHref(kind.value, key.value));
  distribution(panel(main, { id: "grains", title: "Grains by kind and node", span: 6 }), signal, (names) =>
    render(kinds, names.map((value) => h("option", { value }))));
  const body = panel(main, { id: "explanation", title: "Locate", span: 6 }, form(find, kind, kinds, key, h("button", {}, "Find")));
  actorTree(main, signal, { id: "activations", title: "Activations", grains: true });

  if (!wanted.kind && !wanted.key) return render(body, h("p.empty", {}, "Enter a key, or select a grain below. This does not activate it."));
  scrollTo(0, 0);
  poll(signal, body, async () => render(body, await locate(signal, wanted.kind, wanted.key)), 3000);
}
