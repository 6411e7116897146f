// Grains: their distribution over the nodes, and the placement of one key.

import { actorTree } from "./actors.js";
import { get, poll } from "./api.js";
import { form, h, panel, render } from "./dom.js";
import { cell, color, count, node } from "./format.js";
import { remarks } from "./table.js";

/** @import { Row } from "./api.js" */
/** @import { Child } from "./dom.js" */

/** With more nodes than this, only the bars show the distribution. */
const NODE_COLUMNS = 8;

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
 * @param {Row} found
 * @returns {Child[]}
 */
function explanation(found) {
  /** @type {(term: string, ...details: (Child | Child[])[]) => Child[]} */
  const entry = (term, ...details) => [h("dt", {}, term), h("dd", {}, ...details)];
  const activations = found.activations.map((/** @type {Row} */ row) =>
    h("div", {}, node(row.node), h("span.faint", {}, `${count(row.processed)} messages, ${count(row.mailbox)} waiting, ${count(row.restarts)} restarts`)));
  return [
    h("dl", {},
      entry("Grain", h("span.path", {}, found.path)),
      entry("Owner", found.owner ? [node(found.owner.node), h("span.faint", {}, found.owner.address)] : "None"),
      entry("Active on", activations.length > 0 ? activations : "No node that responded. The next call activates it."),
      entry("Host order", h("ol", {}, found.hosts.map((/** @type {Row} */ host) => h("li", {}, node(host.node))))),
      entry("Why", found.reason)),
    !found.is_agreed && h("p.error", {}, "The members disagree about the owner, so the grain may be moving."),
    remarks(found),
  ];
}

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @returns {(params: URLSearchParams) => void} Locates the grain with this `kind` and `key`.
 */
export function grainsView(main, signal) {
  const kinds = h("datalist", { id: "kinds" });
  const kind = h("input", { id: "kind", list: "kinds", placeholder: "Kind", "aria-label": "Kind", required: true });
  const key = h("input", { id: "key", placeholder: "Key, with / between fields", "aria-label": "Key" });
  const find = () => (location.hash = `grains?${new URLSearchParams({ kind: kind.value, key: key.value })}`);
  distribution(panel(main, { id: "grains", title: "Grains by kind and node", span: 6 }), signal, (names) =>
    render(kinds, names.map((value) => h("option", { value }))));
  const body = panel(main, { id: "explanation", title: "Locate", span: 6 }, form(find, kind, kinds, key, h("button", {}, "Find")));
  actorTree(main, signal, { id: "activations", title: "Activations", grains: true });

  const grain = { kind: "", key: "" };
  const refresh = poll(signal, body, async () => render(body, grain.kind
    ? explanation(await get("explain", grain))
    : h("p.empty", {}, "Enter a kind and a key, or select a grain below. This does not activate it.")));
  return (params) => {
    kind.value = grain.kind = params.get("kind") ?? "";
    key.value = grain.key = params.get("key") ?? "";
    scrollTo(0, 0);
    refresh();
  };
}
