// Edits a document at random on a real server. When a call resolves, the view must equal a plain read.

import assert from "node:assert/strict";
import { connect } from "./client.js";

const KEYS = ["a", "b", "", "-", "0", "a/b", "~1", "é", "__proto__", "constructor", "length"];
let state = Number(process.env.AKT_SEED ?? 1);
console.log(`AKT_SEED=${state}`);
const below = (bound) => Math.floor(((state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32) * bound);
const pick = (choices) => choices[below(choices.length)];

function edit(value) {
  if (typeof value !== "object" || value === null || below(30) === 0) return pick([null, below(3), "é", [], [1, 2, 1], {}]);
  const entries = Object.entries(value);
  const index = below(entries.length);
  const action = entries.length > 0 ? pick(["add", "add", "remove", "move", "edit", "edit"]) : "add";
  if (action === "add") entries.splice(index, 0, [pick(KEYS), edit(null)]);
  else if (action === "remove") entries.splice(index, 1);
  else if (action === "move") entries.push(...entries.splice(index, 2));
  else entries[index][1] = edit(entries[index][1]);
  return Array.isArray(value) ? entries.map(([, item]) => item) : Object.fromEntries(entries);
}

const api = connect({ url: process.argv[2], token: "ada" });
const board = api.Board("a");
const view = board.document.store({});
const current = (store) => new Promise((resolve) => store.subscribe(({ isStale }) => isStale || resolve()));
await current(view);
let root = null;
for (let round = 0; round < 300; round++) {
  do root = edit(root);
  while (below(4) > 0);
  // The larger document is posted over HTTP, and comes back in parts.
  await board.note({ text: JSON.stringify({ root, padding: "é".repeat(round % 20 ? 1000 : 40_000) }) });
  // An overloaded machine can make the view stale.
  if (view.getSnapshot().isStale) await current(view);
  assert.equal(JSON.stringify(view.getSnapshot().value), JSON.stringify(await board.document({})));
}
await Promise.all(Array.from({ length: 300 }, (_, row) => current(api.Board(`row ${row}`).document.store({}))));
await board.note({ text: "1" });
api.close();
