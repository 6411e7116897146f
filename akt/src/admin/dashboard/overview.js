// The first view: totals, problems, charts, members, and the first rows of the other tables.

import { get, poll } from "./api.js";
import { Chart } from "./chart.js";
import { attention } from "./data.js";
import { h, panel, render } from "./dom.js";
import { clock, compact, count, rate, seconds } from "./format.js";
import { distribution } from "./grains.js";
import { table } from "./table.js";

/** @import { Page, Row, Table } from "./api.js" */
/** @import { Series } from "./chart.js" */

const HISTORY = 300e3;
const SUMMARY_ROWS = 6;

/**
 * Outlives the view, because a node that crashes takes its own history with it.
 * @type {Map<string, Series>}
 */
const history = new Map();

/**
 * @param {Element} main
 * @param {AbortSignal} signal
 * @param {Table[]} tables
 */
export function overview(main, signal, tables) {
  const tiles = main.appendChild(h("section.tiles.span-12"));
  if (tables.some(({ name }) => name === "attention")) attention(main, signal);
  const markEvents = charts(main, signal);
  const members = panel(main, { id: "members", title: "Members" });
  distribution(panel(main, { id: "grains", title: "Grains by kind and node", span: 7 }), signal);

  /** @type {(name: string, span: number, empty: string, seen?: (page: Page) => void) => void} */
  const summary = (name, span, empty, seen) => {
    const title = tables.find((one) => one.name === name)?.title ?? name;
    const body = panel(main, { id: name, title, span }, h("a", { href: `#table/${name}` }, "View all"));
    poll(signal, body, async () => {
      /** @type {Page} */
      const page = await get(`tables/${name}`, { limit: seen ? 100 : SUMMARY_ROWS });
      seen?.(page);
      const columns = page.columns.filter(({ key }) => !["sender", "processed", "messages", "errors"].includes(key));
      const hasPath = columns.some(({ key }) => key === "path");
      const rows = page.rows.slice(0, SUMMARY_ROWS);
      render(body, table({ ...page, rows, columns: columns.filter(({ key }) => !hasPath || key !== "kind") }, { empty }));
    }, 2000);
  };
  summary("events", 5, "No events", (page) => markEvents(page.rows));
  summary("handlers", 7, "No messages yet");
  summary("mailboxes", 5, "No message is waiting");
  summary("dead-letters", 7, "No dead letters");
  summary("restarts", 5, "No live actor has restarted");

  /** @type {Row} */
  let quorum = {};
  poll(signal, null, async () => (quorum = await get("quorum")), 3000);
  poll(signal, members, async () => {
    /** @type {Page} */
    const page = await get("tables/members", { limit: 1000 });
    const rows = page.rows.map((row) => (row.departed ? { ...row, detail: `since ${clock(row.departed)}` } : row));
    render(members, table({ ...page, rows }));
    render(tiles, totals(page.rows, quorum));
  });
}

/**
 * @param {Row[]} members
 * @param {Row} quorum
 * @returns {HTMLElement[]}
 */
function totals(members, quorum) {
  const sum = (/** @type {string} */ key) => members.reduce((total, row) => total + (row[key] ?? 0), 0);
  /** @type {(label: string, value: string, detail: string, tone?: string) => HTMLElement} */
  const tile = (label, value, detail, tone = "") =>
    h(`div.tile.${tone}`, {}, h("span", {}, label), h("strong", {}, value), h("small", {}, detail));
  const present = members.filter((row) => row.status !== "left");
  const unwell = present.filter((row) => row.status !== "up");
  const reporting = members.filter((row) => row.actors != null).length;
  const from = reporting === present.length ? "all nodes" : `${reporting} of ${present.length} nodes`;
  const [slowest] = members.filter((row) => row.p99 != null).sort((a, b) => b.p99 - a.p99);
  const voters = quorum.voters?.length;
  return [
    tile("Members up", `${present.length - unwell.length} / ${present.length}`,
      unwell.map((row) => `${row.node} ${row.status}`).join(", ") || "all healthy", unwell.length ? "bad" : "good"),
    tile("Messages per second", rate(sum("rate")), from),
    tile("Handler time, p99", slowest ? seconds(slowest.p99) : "–", slowest ? `highest on ${slowest.node}` : "no recent messages"),
    tile("Active grains", count(sum("grains")), `${count(sum("actors"))} actors in all`),
    tile("Restarts", count(sum("restarts")), from, sum("restarts") ? "warn" : ""),
    tile("Dead letters", count(sum("dead_letters")), from, sum("dead_letters") ? "warn" : ""),
    quorum.status === "ok"
      ? tile("Voters", `${voters} / ${voters + quorum.missing_voters}`, `leader ${quorum.leader.node}`, quorum.missing_voters ? "warn" : "good")
      : quorum.status === "no_leader"
        ? tile("Voters", "No leader", "strict grains are stopped", "bad")
        : tile("Voters", "–", quorum.status ? "control log not in use" : ""),
  ];
}

/**
 * Adds the charts and keeps them up to date.
 * @param {Element} main
 * @param {AbortSignal} signal
 * @returns {(events: Row[]) => void} Sets the membership events to mark.
 */
function charts(main, signal) {
  const all = [
    { key: "rate", label: "Throughput", hint: "messages per second", least: 4, axis: compact, exact: rate },
    { key: "p99", label: "Latency", hint: "handler time, p99", least: 4e-6, axis: seconds, exact: seconds },
    { key: "grains", label: "Active grains", hint: "▲ node up  ▼ node down or left", least: 4, axis: compact, exact: count },
  ].map((options) => new Chart(panel(main, { id: `chart-${options.key}`, title: options.label, hint: options.hint, span: 4 }), options));
  /** @type {Row[]} */
  let events = [];
  let loaded = -Infinity;
  poll(signal, null, async () => {
    const began = Date.now();
    const { nodes, time: end } = await get("history", { seconds: Math.ceil(Math.min(HISTORY, began - loaded + 15e3) / 1000) });
    loaded = began;
    for (const { node: name, address, points } of nodes) {
      const series = history.get(address) ?? { node: name, points: /** @type {Row[]} */ ([]) };
      const last = series.points.at(-1)?.time ?? 0;
      history.set(address, { node: name, points: series.points.concat(points.filter((/** @type {Row} */ point) => point.time > last)) });
    }
    for (const [address, series] of history) {
      series.points = series.points.filter((point) => point.time > end - HISTORY);
      if (series.points.length === 0) history.delete(address);
    }
    const series = [...history.values()];
    const start = Math.min(end - 60e3, ...series.map((one) => one.points[0].time));
    for (const chart of all) chart.draw({ series, events, start, end });
  });
  return (latest) => (events = latest);
}
