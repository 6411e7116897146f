// Signs in, monitors the connection, and shows the view that the URL's fragment names.

import { actorTree } from "./actors.js";
import { ApiError, get, hasToken, poll, setToken, setTokensOf } from "./api.js";
import { callsView, dataView } from "./data.js";
import { form, h, render } from "./dom.js";
import { clock, color } from "./format.js";
import { grainsView } from "./grains.js";
import { overview } from "./overview.js";
import { current } from "./place.js";
import { sagasView } from "./sagas.js";
import { tableView } from "./table.js";
import { tasksView } from "./tasks.js";

/** @import { Table } from "./api.js" */

const THEME_KEY = "akt.theme";

/** These tables are part of another view. Every other table gets a link. */
const SHOWN_ELSEWHERE = ["members", "grains", "backlog", "tasks", "attention", "http-requests", "http-connections"];

/**
 * The group of each table that is not about actors.
 * @type {Record<string, string>}
 */
const GROUPS = { events: "Cluster", datacenters: "Cluster", projections: "Data" };

/** @type {(selector: string) => HTMLElement} */
const $ = (selector) => /** @type {HTMLElement} */ (document.querySelector(selector));

/** @type {?Table[]} Null until the server has accepted the token. */
let tables = null;
let hasSagas = false;
let view = new AbortController();
let lastContact = Date.now();

/**
 * Stops the current view, and returns the empty container and the signal of the next one.
 * @returns {[HTMLElement, AbortSignal]}
 */
function clear() {
  view.abort();
  view = new AbortController();
  $("main").replaceChildren();
  return [$("main"), view.signal];
}

/**
 * @param {Table[]} all
 * @param {string} current
 * @returns {HTMLElement[]}
 */
function navigation(all, current) {
  const hasStore = all.some(({ name }) => name === "backlog");
  /** @type {Record<string, string[][]>} */
  const groups = {
    Cluster: [["overview", "Overview"], ["http", "HTTP"]],
    Actors: [["grains", "Grains"], ["actors", "Actor tree"]],
    Data: hasStore ? [["data", "Stored grains"], ["calls", "Reminders and sends"], ["tasks", "Tasks"], ...(hasSagas ? [["sagas", "Sagas"]] : [])] : [],
  };
  for (const { name, title } of all) {
    if (!SHOWN_ELSEWHERE.includes(name)) groups[GROUPS[name] ?? "Actors"].push([`table/${name}`, title]);
  }
  return Object.entries(groups).filter(([, links]) => links.length > 0).map(([group, links]) =>
    h("div", { role: "group", "aria-label": group }, h("h3", {}, group),
      links.map(([target, title]) => h("a", { href: `#${target}`, "aria-current": target === current && "page" }, title))));
}

/** @type {(main: Element, signal: AbortSignal, all: Table[]) => void} */
const httpView = (main, signal, all) =>
  all.filter(({ name }) => name.startsWith("http-")).forEach((one) => tableView(main, signal, one));

function route() {
  if (setTokensOf(location.hash)) history.replaceState(null, "", "#overview");
  if (!tables) return;
  const [name, params] = current();
  render($("nav"), navigation(tables, name || "overview"));
  const table = tables.find((one) => name === `table/${one.name}`);
  if (table) tableView(...clear(), table);
  else if (name === "grains") grainsView(...clear(), params);
  else if (name === "data") dataView(...clear(), params);
  else if (name === "calls") callsView(...clear(), params);
  else if (name === "tasks") tasksView(...clear(), params);
  else if (name === "http") httpView(...clear(), tables);
  else if (name === "sagas") sagasView(...clear(), params);
  else if (name === "actors") actorTree(...clear(), { id: "actors", title: "Actor tree", grains: false });
  else overview(...clear(), tables);
}

function signIn() {
  tables = null;
  render($("nav"));
  render($("#connection"));
  if (!$("#token")) {
    const input = h("input", { id: "token", type: "password", autocomplete: "off", required: true });
    const submit = () => {
      if (!setTokensOf(input.value.trim())) setToken(input.value.trim());
      reconnect();
    };
    clear()[0].append(h("section.panel.sign-in.span-12", {}, h("h2", {}, "Sign in"),
      form(submit, h("label", { for: "token" }, "Admin token or link"), input, h("button", {}, "Continue")),
      h("p.faint", {}, "Paste the link that the program has printed, or the token that the node has in ", h("code", {}, "AKT_ADMIN_TOKEN"),
        ". Without that variable, the token is random, and ", h("code", {}, "Admin::dashboard_url"), " returns the link."),
      h("p.error", { id: "rejected" })));
    input.focus();
  }
  render($("#rejected"), hasToken() && "The token was rejected.");
}

/** @param {?string} text */
function banner(text) {
  render($("#banner"), text);
  $("#banner").hidden = !text;
  document.body.classList.toggle("stale", Boolean(text));
}

async function connect() {
  let node;
  try {
    node = await get("node");
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) {
      banner(null);
      return signIn();
    }
    render($("#connection"), h("span.status.bad", {}, "offline"));
    return banner(error instanceof ApiError
      ? `Waiting for the admin server: ${error.message}.`
      : `Cannot reach the admin server. The data below is from ${clock(lastContact)}. Retrying.`);
  }
  lastContact = Date.now();
  // Assigns the colors in the order of the names.
  node.members.forEach(color);
  document.title = `${node.cluster} · akt`;
  render($("#cluster"), node.cluster);
  render($("#connection"), `via ${node.node}`, h("span.status.good", {}, "live"));
  banner(node.is_member ? null : `${node.node} has left the cluster, so its view is out of date. Open the dashboard of a member.`);
  if (!tables) {
    tables = node.tables;
    hasSagas = node.has_sagas;
    route();
  }
}

const root = document.documentElement.dataset;
root.theme = localStorage.getItem(THEME_KEY) ?? "";
$("#theme").onclick = () => {
  const isDark = root.theme ? root.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  localStorage.setItem(THEME_KEY, (root.theme = isDark ? "light" : "dark"));
};
addEventListener("hashchange", route);
route();
const reconnect = poll(new AbortController().signal, null, connect, 2000);
