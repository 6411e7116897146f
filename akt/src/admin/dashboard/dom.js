// Builds and updates the page. Strings always become text nodes; nothing is parsed as HTML.

/** @typedef {Node | string | null | undefined | false} Child */
/** @typedef {Record<string, string | number | boolean | null | undefined | ((event: any) => unknown)>} Attributes */

const SVG_TAGS = new Set(["svg", "g", "path", "line", "rect", "circle", "text"]);
const HANDLERS = /** @type {const} */ (["onclick", "onchange", "onsubmit"]);

/**
 * Creates an element.
 * @param {string} selector A tag and its classes, such as `td.number`.
 * @param {Attributes} [attributes] Functions become event handlers; `false` and `null` are left out.
 * @param {...(Child | Child[])} children
 * @returns {any}
 */
export function h(selector, attributes = {}, ...children) {
  const [tag, ...classes] = selector.split(".");
  const element = SVG_TAGS.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  element.classList.add(...classes.filter(Boolean));
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") Object.assign(element, { [name]: value });
    else if (value != null && value !== false) element.setAttribute(name, value === true ? "" : String(value));
  }
  element.append(...nodes(children));
  return element;
}

/**
 * @param {(Child | Child[])[]} children
 * @returns {Node[]}
 */
function nodes(children) {
  return children.flat().flatMap((child) => (!child ? [] : typeof child === "string" ? new Text(child) : child));
}

/**
 * Makes the children of `parent` equal to `children`. Existing nodes are reused, which preserves focus and selection.
 * @param {Element} parent
 * @param {...(Child | Child[])} children
 */
export function render(parent, ...children) {
  const wanted = nodes(children);
  while (parent.childNodes.length > wanted.length) parent.lastChild?.remove();
  wanted.forEach((node, index) => {
    const old = parent.childNodes[index];
    if (!old) parent.append(node);
    else if (old.nodeName !== node.nodeName) old.replaceWith(node);
    else if (old instanceof Element) patch(/** @type {HTMLElement} */ (old), /** @type {HTMLElement} */ (node));
    else if (old.nodeValue !== node.nodeValue) old.nodeValue = node.nodeValue;
  });
}

/**
 * @param {HTMLElement} old
 * @param {HTMLElement} wanted
 */
function patch(old, wanted) {
  for (const name of old.getAttributeNames()) if (!wanted.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of wanted.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const name of HANDLERS) Object.assign(old, { [name]: wanted[name] });
  render(old, [...wanted.childNodes]);
}

/**
 * Appends a titled panel to `parent`, and returns its empty body.
 * @param {Element} parent
 * @param {{id: string, title: string, span?: number, hint?: string}} options `span` is the width in twelfths.
 * @param {...Child} controls
 * @returns {HTMLElement}
 */
export function panel(parent, { id, title, span = 12, hint }, ...controls) {
  const body = h("div.body", { id });
  const head = h("div.head", {}, h("h2", {}, title), h("span.hint", { title: hint }, hint), controls);
  parent.append(h(`section.panel.span-${span}`, {}, head, body));
  return body;
}

/**
 * Returns a form that calls `submit` instead of loading a page.
 * @param {() => unknown} submit
 * @param {...Child} children
 * @returns {HTMLFormElement}
 */
export function form(submit, ...children) {
  /** @param {Event} event */
  const onsubmit = (event) => {
    event.preventDefault();
    submit();
  };
  return h("form", { onsubmit }, children);
}
