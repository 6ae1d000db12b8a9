// The menu of themes. theme.js applies the stored choice when the page loads.
import { $ } from "./dom.js";
import { openMenu } from "./popup.js";

function choose(theme) {
  document.documentElement.dataset.theme = theme;
  try { localStorage.setItem("kgs-theme", theme); } catch { /* storage is disabled: the theme lasts until the page is closed */ }
}

$("theme").addEventListener("click", () => openMenu($("theme"), [
  { text: "Light", symbol: "sun", run: () => choose("light") },
  { text: "Dark", symbol: "moon", run: () => choose("dark") },
  { text: "Like the system", symbol: "theme", run: () => choose("auto") },
]));
