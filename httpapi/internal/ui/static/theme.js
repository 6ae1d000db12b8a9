// Applies the chosen theme before the first paint. Without one, the system's theme applies.
(() => {
  let theme = null;
  try { theme = localStorage.getItem("kgs-theme"); } catch { /* storage is disabled */ }
  if (theme === "light" || theme === "dark") document.documentElement.dataset.theme = theme;
})();
