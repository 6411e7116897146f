// Keeps the order, filter and page of each panel in the URL, so that a reload or the back button restores them.

/** @typedef {Record<string, unknown>} Changes Null, false and empty values are left out. An array repeats its name. */

/** @type {() => [string, URLSearchParams]} The current view and its parameters. */
export function current() {
  const [view, ...query] = location.hash.slice(1).split("?");
  return [view, new URLSearchParams(query.join("?"))];
}

/** @type {(view: string, params: Record<string, unknown>) => string} */
export function href(view, params) {
  const given = Object.entries(params).filter(([, value]) => value != null);
  return `#${view}?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}`;
}

/**
 * Links to the placement of a grain. Within that view, its other panels keep their place.
 * @param {string} kind
 * @param {string} key
 * @returns {string}
 */
export function grainHref(kind, key) {
  const [view, params] = current();
  const kept = view === "grains" ? params : new URLSearchParams();
  kept.set("kind", kind);
  kept.set("key", key);
  return `#grains?${kept}`;
}

/** The parameters of one panel. Their names start with its ID. */
export class Place {
  /** @param {string} id */
  constructor(id) {
    this.prefix = `${id}.`;
  }

  /** @type {(name: string) => ?string} */
  get = (name) => current()[1].get(this.prefix + name);

  /** @type {(name: string) => string[]} */
  all = (name) => current()[1].getAll(this.prefix + name);

  /**
   * Replaces the current entry of the history, so that going back leaves the view.
   * @param {Changes} changes
   */
  set(changes) {
    const [view, params] = current();
    for (const [name, values] of Object.entries(changes)) {
      params.delete(this.prefix + name);
      for (const value of [values].flat()) {
        if (value != null && value !== false && value !== "") params.append(this.prefix + name, String(value));
      }
    }
    history.replaceState(null, "", params.size > 0 ? `#${view}?${params}` : `#${view}`);
  }
}
