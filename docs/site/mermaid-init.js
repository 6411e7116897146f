// Replaces the script of mdbook-mermaid 0.17, which does not find the theme buttons of mdBook 0.5.
(() => {
  const root = document.documentElement;
  const currentTheme = () => (root.matches(".ayu, .coal, .navy") ? "dark" : "default");
  const theme = currentTheme();
  mermaid.initialize({ startOnLoad: true, theme });

  // A diagram's colors are fixed when it is drawn.
  if (document.querySelector(".mermaid")) {
    new MutationObserver(() => {
      if (currentTheme() !== theme) location.reload();
    }).observe(root, { attributeFilter: ["class"] });
  }
})();
