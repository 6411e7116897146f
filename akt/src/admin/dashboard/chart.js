// Time series charts with one line per node.

import { h, render } from "./dom.js";
import { clock, color, node } from "./format.js";

/** @import { Row } from "./api.js" */
/** @typedef {{node: string, points: Row[]}} Series */
/** @typedef {{series: Series[], events: Row[], start: number, end: number}} Data */

const HEIGHT = 168;
const MARGIN = { left: 54, right: 12, top: 16, bottom: 22 };

/** Samples further apart than this many milliseconds are not connected. */
const GAP = 4500;

/**
 * Returns a round step that divides `max` into at most four intervals.
 * @param {number} max
 * @returns {number}
 */
function step(max) {
  const magnitude = 10 ** Math.floor(Math.log10(max / 4));
  return magnitude * ([1, 2, 5].find((factor) => factor * magnitude * 4 >= max) ?? 10);
}

export class Chart {
  /** @type {?Data} */
  #data = null;
  /** @type {?number} */
  #pointer = null;

  /**
   * @param {HTMLElement} element
   * @param {{key: string, label: string, least: number, axis: (value: number) => string, exact: (value: number) => string}} options
   *   `key` selects the field of each point, and `least` is the lowest top of the axis.
   */
  constructor(element, options) {
    this.element = element;
    this.options = options;
    element.classList.add("chart");
    new ResizeObserver(() => this.#data && this.draw(this.#data)).observe(element);
    element.onpointermove = element.onpointerleave = (event) => {
      this.#pointer = event.type === "pointermove" ? event.clientX - element.getBoundingClientRect().left : null;
      if (this.#data) this.draw(this.#data);
    };
  }

  /** @param {Data} data */
  draw(data) {
    this.#data = data;
    const { series, events, start, end } = data;
    const { key, label, least, axis } = this.options;
    const width = this.element.clientWidth;
    const [left, right, top, bottom] = [MARGIN.left, width - MARGIN.right, MARGIN.top, HEIGHT - MARGIN.bottom];
    const lines = series.map((one) => ({ ...one, points: one.points.filter((point) => point.time >= start && point[key] != null) }));
    const max = lines.flatMap((line) => line.points).reduce((most, point) => Math.max(most, point[key]), least);
    const unit = step(max);
    const steps = Math.ceil(max / unit);
    /** @type {(time: number) => number} */
    const x = (time) => left + ((Math.min(time, end) - start) / (end - start)) * (right - left);
    /** @type {(value: number) => number} */
    const y = (value) => bottom - (value / (steps * unit)) * (bottom - top);

    const grid = Array.from({ length: steps + 1 }, (_, index) => {
      const at = Math.round(y(index * unit)) + 0.5;
      return [
        h("line.grid", { x1: left, x2: right, y1: at, y2: at }),
        h("text", { x: left - 7, y: at + 3.5, "text-anchor": "end" }, index ? axis(index * unit) : "0"),
      ];
    });
    const interval = [15e3, 30e3, 60e3].find((millis) => x(start + millis) - left > 70) ?? 120e3;
    const times = [];
    for (let time = Math.ceil(start / interval) * interval; x(time) < right - 14; time += interval) {
      times.push(h("text", { x: x(time), y: HEIGHT - 6, "text-anchor": "middle" }, clock(time)));
    }
    const markers = events.filter((event) => event.time >= start && ["up", "down", "left"].includes(event.event)).map((event) =>
      h(`g.marker.${color(event.node)}`, {},
        h("line", { x1: x(event.time), x2: x(event.time), y1: top - 2, y2: bottom }),
        h("text", { x: x(event.time), y: top - 5, "text-anchor": "middle" }, event.event === "up" ? "▲" : "▼")));
    const paths = lines.filter((line) => line.points.length > 0).map(({ node: name, points }) => {
      const moves = points.map((point, index) => {
        const isConnected = index > 0 && point.time - points[index - 1].time < GAP;
        return `${isConnected ? "L" : "M"}${x(point.time).toFixed(1)} ${y(point[key]).toFixed(1)}h0`;
      });
      return h(`path.line.${color(name)}`, { d: moves.join("") });
    });

    const pointer = this.#pointer != null && this.#pointer >= left && this.#pointer <= right ? this.#pointer : null;
    render(this.element,
      h("svg", { width, height: HEIGHT, role: "img", "aria-label": label },
        h("g", {}, grid.flat(), times), h("g", {}, markers), h("g", {}, paths),
        pointer != null && h("line.cursor", { x1: pointer, x2: pointer, y1: top, y2: bottom })),
      pointer != null && this.#tooltip(lines, events, start + ((pointer - left) / (right - left)) * (end - start), pointer > width / 2));
  }

  /**
   * @param {Series[]} lines
   * @param {Row[]} events
   * @param {number} time
   * @param {boolean} isLeft
   * @returns {HTMLElement}
   */
  #tooltip(lines, events, time, isLeft) {
    const distance = (/** @type {Row} */ row) => Math.abs(row.time - time);
    const values = lines.flatMap((line) => {
      const [point] = line.points.filter((near) => distance(near) < GAP / 2).sort((a, b) => distance(a) - distance(b));
      return point ? h("div", {}, node(line.node), h("b", {}, this.options.exact(point[this.options.key]))) : [];
    });
    const changes = events.filter((event) => distance(event) < GAP / 2).map((event) => h("div", {}, node(event.node), event.event));
    return h(`div.tooltip.${isLeft ? "left" : "right"}`, {}, h("div.faint", {}, clock(time)), values, changes);
  }
}
