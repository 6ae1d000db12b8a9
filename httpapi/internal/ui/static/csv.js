// Writing CSV, with the marks that `kgs links export` adds to keep spreadsheets from evaluating cells as formulas.

export const csvLine = (cells) => `${cells.map((cell) => (/[",\r\n]|^\s/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(",")}\n`;

// Spreadsheets in many locales start a new cell after each semicolon.
export const markText = (text) => text.replace(/^(?='*[-=+@＝＋－＠])/, "'").replace(/;(?='*[ "]*[-=+@＝＋－＠])/g, ";'");
export const markURL = (url) => url.replace(/;(?="*[-=+@＝＋－＠])/g, "; '");

// Tags are separated by semicolons. If that would change them, the cell is a JSON list.
export const joinTags = (tags) => (tags.some((tag) => /;|^[\s[]|\s$/.test(tag)) ? JSON.stringify(tags) : tags.join(";"));
