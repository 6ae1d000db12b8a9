// Writing CSV, with the marks that `kgs links export` adds to keep spreadsheets from evaluating cells as formulas.

// LibreOffice also splits a row at semicolons and tabs, unless they are in quotes.
export const csvLine = (cells) => `${cells.map((cell) => (/[",;\t\r\n]|^\s/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(",")}\n`;

// Spreadsheets in many locales start a new cell after each semicolon.
export const markText = (text) => text.replace(/^(?='*[-=+@＝＋－＠])/, "'").replace(/;(?='*[ "]*[-=+@＝＋－＠])/g, ";'");
export const markURL = (url) => url.replace(/;(?="*[-=+@＝＋－＠])/g, "; '");

// Tags are separated by semicolons. If that would change them, the cell is a JSON list.
export const joinTags = (tags) => (tags.some((tag) => /;|^[\s[]|\s$/.test(tag)) ? JSON.stringify(tags) : tags.join(";"));
