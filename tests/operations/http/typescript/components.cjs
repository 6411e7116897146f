// Builds a page with the manual's React and Svelte components.

const fs = require("node:fs");
const { buildSync } = require("esbuild");
const { compile } = require("svelte/compiler");

const manual = fs.readFileSync("manual.md", "utf8");
const example = (language) => manual.split("```" + language)[1].split("```")[0].replace('Counter("visits").total', 'Board("a").document');
fs.writeFileSync("api.js", 'import { connect } from "./client.js"; export const api = connect({ url: "/api", token: "ada" });');
fs.writeFileSync("react.jsx", example("jsx"));
fs.writeFileSync("svelte.js", compile(example("svelte"), {}).js.code);
fs.writeFileSync("main.jsx", `
  import { StrictMode } from "react";
  import { createRoot } from "react-dom/client";
  import { mount } from "svelte";
  import { Total } from "./react.jsx";
  import SvelteTotal from "./svelte.js";
  createRoot(document.querySelector("#react")).render(<StrictMode><Total /></StrictMode>);
  mount(SvelteTotal, { target: document.querySelector("#svelte") });
`);
const bundle = buildSync({ entryPoints: ["main.jsx"], bundle: true, jsx: "automatic", write: false, nodePaths: [process.env.NODE_PATH] });
fs.mkdirSync("page");
fs.writeFileSync("page/main.js", bundle.outputFiles[0].text);
fs.writeFileSync("page/index.html", '<!doctype html><meta charset="utf-8"><div id="react"></div><div id="svelte"></div><script src="main.js"></script>');
