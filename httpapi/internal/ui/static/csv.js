// CSV, with the marks that `kgs links export` adds to keep spreadsheets from evaluating cells as formulas.

export const csvLine = (cells) => `${cells.map((cell) => (/[",\r\n]|^\s/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(",")}\n`;

// csvRows yields {line, cells} for each row that is not blank.
export function* csvRows(text, separator) {
  const cell = new RegExp(`(?:"([^"]*(?:""[^"]*)*)"|(?!")([^${separator}\\r\\n]*))(${separator}|\\r\\n?|\\n|$)`, "y");
  for (let line = 1; cell.lastIndex < text.length;) {
    const row = { line, cells: [] };
    for (let end = separator; end === separator;) {
      const found = cell.exec(text);
      if (!found) throw new Error(`Line ${line} has a quote that is not closed, or text after a closing quote.`);
      row.cells.push(found[2] ?? found[1].replaceAll('""', '"'));
      line += found[0].split(/\r\n?|\n/).length - 1;
      end = found[3];
    }
    if (row.cells.some((value) => value.trim())) yield row;
  }
}

// Spreadsheets in many locales start a new cell after each semicolon.
export const markText = (text) => text.replace(/^(?='*[-=+@＝＋－＠])/, "'").replace(/;(?='*[ "]*[-=+@＝＋－＠])/g, ";'");
export const unmarkText = (cell) => cell.replace(/^'(?='*[-=+@＝＋－＠])/, "").replace(/;'(?='*[ "]*[-=+@＝＋－＠])/g, ";");
export const markURL = (url) => url.replace(/;(?="*[-=+@＝＋－＠])/g, "; '");
export const unmarkURL = (cell) => cell.replace(/; '(?="*[-=+@＝＋－＠])/g, ";");

// Tags are separated by semicolons. If that would change them, the cell is a JSON list.
export const joinTags = (tags) => (tags.some((tag) => /;|^[\s[]|\s$/.test(tag)) ? JSON.stringify(tags) : tags.join(";"));

export function splitTags(cell, separators) {
  try {
    if (cell.startsWith('["') || cell === "[]") return JSON.parse(cell);
  } catch { /* a tag that starts with a bracket */ }
  return cell.split(separators).map((tag) => tag.trim()).filter(Boolean);
}
