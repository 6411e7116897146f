// Formats the values of the API.

import { h } from "./dom.js";
import { grainHref } from "./place.js";

/** @import { Child } from "./dom.js" */

const COLORS = 8;
const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const COMPACT = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

/** @type {Record<string, string>} */
const TONES = {
  up: "good", active: "good", recovered: "good", ok: "good", ready: "good", running: "good", stored: "good", completed: "good",
  down: "bad", unreachable: "bad", halted: "bad", blocked: "bad", stalled: "bad", stuck: "bad", failing: "bad", crashing: "bad", corrupt: "bad", suspended: "bad",
  left: "neutral", idle: "neutral", local: "neutral", paused: "neutral", waiting: "neutral", delayed: "neutral", "not stored": "neutral",
  "2xx": "good", "5xx": "bad",
};

/** @type {Map<string, number>} */
const colors = new Map();

/**
 * Returns the CSS class of a node's color, which stays the same while the page is open.
 * @param {string} name
 * @returns {string}
 */
export function color(name) {
  if (!colors.has(name)) colors.set(name, colors.size % COLORS);
  return `color-${colors.get(name)}`;
}

/** @type {(value: number) => string} */
export const count = (value) => WHOLE.format(value);

/** @type {(value: number) => string} */
export const compact = (value) => COMPACT.format(value);

/** @type {(value: number) => string} */
export const rate = (value) => (value > 0 && value < 10 ? value.toFixed(1) : count(value));

/** @type {(millis: number) => string} */
export const clock = (millis) => new Date(millis).toLocaleTimeString("en-GB");

/**
 * Swedish dates are in ISO order.
 * @type {(millis: number) => string}
 */
export const dateTime = (millis) => new Date(millis).toLocaleString("sv-SE");

/**
 * @param {number} value
 * @returns {string}
 */
export function bytes(value) {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(value, 1)) / 3));
  return `${Number((value / 1000 ** power).toPrecision(3))} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}

/**
 * @param {number} value
 * @returns {string}
 */
export function seconds(value) {
  const whole = (/** @type {number} */ unit) => Math.floor(value / unit);
  if (value >= 86400) return `${whole(86400)}d ${whole(3600) % 24}h`;
  if (value >= 3600) return `${whole(3600)}h ${whole(60) % 60}m`;
  if (value >= 60) return `${whole(60)}m ${whole(1) % 60}s`;
  const [scale, unit] = value >= 1 || value === 0 ? [1, "s"] : value >= 1e-3 ? [1e3, "ms"] : value >= 1e-6 ? [1e6, "µs"] : [1e9, "ns"];
  return `${Number((value * scale).toPrecision(3))} ${unit}`;
}

/** @type {(name: string) => HTMLElement} */
export const node = (name) => h(`span.node.${color(name)}`, {}, name);

/** @type {(word: string) => HTMLElement} */
export const status = (word) => h(`span.status.${Object.hasOwn(TONES, word) ? TONES[word] : "warn"}`, {}, word);

/**
 * Shows a path. A grain's path links to its placement.
 * @param {string} text
 * @param {string} [kind]
 * @returns {HTMLElement}
 */
export function path(text, kind = text.split("/")[2]) {
  const prefix = `/grain/${kind}/`;
  if (!text.startsWith(prefix)) return h("span.path", { title: text }, text);
  return h("a.path", { href: grainHref(kind, text.slice(prefix.length)), title: text }, text);
}

/**
 * Formats a cell. An unknown format is shown as text.
 * @param {string} format
 * @param {any} value
 * @param {string} [kind]
 * @returns {Child}
 */
export function cell(format, value, kind) {
  if (value == null || value === "") return h("span.faint", {}, "–");
  if (format === "path") return path(value, kind);
  /** @type {Record<string, (value: any) => Child>} */
  const formats = { count, rate, seconds, time: clock, node, status };
  const shown = (formats[format] ?? String)(value);
  return value === 0 ? h("span.faint", {}, shown) : shown;
}
