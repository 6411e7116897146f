// Requests to the admin API.

import { h, render } from "./dom.js";

/** @typedef {Record<string, any>} Row */
/** @typedef {{key: string, label: string, format: string}} Column */
/** @typedef {{name: string, title: string, description: string, columns: Column[], scope: "each_member" | "cluster"}} Table */
/** @typedef {{columns: Column[], rows: Row[], next: ?string, sort?: string, reverse?: boolean, notes?: Row[], missing?: Row[]}} Page */

export class ApiError extends Error {
  /**
   * @param {number} status
   * @param {string} message
   */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

const TIMEOUT = 8000;
/** Counting the rows of a large store takes longer. */
const DATA_TIMEOUT = 60e3;

/** @typedef {"admin" | "data"} Role */

/** @type {(role: Role) => string} */
const tokenKey = (role) => `akt.${role === "data" ? "data-token" : "token"}:${location.pathname}`;

/**
 * Keeps the token for this tab only.
 * @param {string} token
 * @param {Role} [role]
 */
export function setToken(token, role = "admin") {
  sessionStorage.setItem(tokenKey(role), token);
}

/**
 * Keeps the tokens of a link to the dashboard, or of its fragment.
 * @param {string} link
 * @returns {boolean} Whether it has the admin token.
 */
export function setTokensOf(link) {
  const tokens = new URLSearchParams(link.match(/(?:^|\/dashboard\S*)#(token=\S*)$/)?.[1]);
  const admin = tokens.get("token");
  const data = tokens.get("data-token");
  if (admin != null) setToken(admin);
  if (data != null) setToken(data, "data");
  return admin != null;
}

/**
 * @param {Role} [role]
 * @returns {boolean}
 */
export function hasToken(role = "admin") {
  return sessionStorage.getItem(tokenKey(role)) != null;
}

/**
 * @param {string} path
 * @param {Record<string, unknown>} [params] Null values are left out.
 * @returns {Promise<any>}
 */
export function get(path, params = {}) {
  return request(path, params, null);
}

/**
 * @param {string} path
 * @param {Record<string, unknown>} body
 * @returns {Promise<any>}
 */
export function post(path, body) {
  return request(path, {}, JSON.stringify(body));
}

/**
 * @param {string} path
 * @param {Record<string, unknown>} params
 * @param {?string} json
 * @returns {Promise<any>}
 */
async function request(path, params, json) {
  const role = path.startsWith("data/") ? "data" : "admin";
  const token = sessionStorage.getItem(tokenKey(role)) ?? "";
  if (!/^[!-~]+$/.test(token)) throw new ApiError(401, "missing or wrong bearer token");
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) if (value != null) query.set(name, String(value));
  const response = await fetch(`api/v1/${path}?${query}`, {
    method: json ? "POST" : "GET",
    headers: { authorization: `Bearer ${token}`, ...(json && { "content-type": "application/json" }) },
    body: json,
    signal: AbortSignal.timeout(role === "data" || json ? DATA_TIMEOUT : TIMEOUT),
  });
  if (response.ok) return response.json();
  const body = await response.json().catch(() => ({}));
  throw new ApiError(response.status, body.error ?? `HTTP ${response.status}`);
}

/**
 * Runs `load` repeatedly while the tab is visible, until `signal` aborts. Runs never overlap.
 * @param {AbortSignal} signal
 * @param {?Element} target Shows an error of the API. After a network error, it keeps its content.
 * @param {() => Promise<unknown>} load
 * @param {number} [pause] Milliseconds between runs.
 * @returns {() => void} Starts the next run at once.
 */
export function poll(signal, target, load, pause = 1000) {
  let isDue = false;
  let wake = () => {};
  (async () => {
    while (!signal.aborted) {
      isDue = false;
      try {
        if (!document.hidden) await load();
      } catch (error) {
        if (error instanceof ApiError) target && render(target, h("p.error", {}, error.message));
        else if (!isNetworkError(error)) console.error(error);
      }
      if (!isDue) await new Promise((done) => setTimeout((wake = () => done(null)), pause));
    }
  })();
  return () => {
    isDue = true;
    wake();
  };
}

/**
 * @param {unknown} error
 * @returns {boolean}
 */
function isNetworkError(error) {
  return error instanceof DOMException || isConnectionError(error);
}

/**
 * @param {unknown} error
 * @returns {boolean} Whether the connection has failed, which a timeout does not show.
 */
export function isConnectionError(error) {
  return error instanceof TypeError && /fetch|load failed/i.test(error.message);
}
