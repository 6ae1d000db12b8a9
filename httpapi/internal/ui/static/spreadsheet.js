// Undoing what spreadsheets do to cells.

// Spreadsheets save truth values in the language of their user.
const yes = "1 t true yes y on ja oui sí si sim tak wahr vrai verdadero verdadeiro vero waar prawda sant sand sann tosi pravda igaz doğru истина істина adevărat";
const no = "0 f false no n off nein non não nee nie falsch faux falso onwaar fałsz falskt falsk usann epätosi nepravda hamis yanlış yanliş ложь хибність fals";
const truths = new Map([["", false], ...yes.split(" ").map((word) => [word, true]), ...no.split(" ").map((word) => [word, false])]);

// truthOf returns undefined for a cell that is neither true nor false.
export const truthOf = (cell) => truths.get(String(cell ?? "").trim().toLowerCase());

// isMangled reports whether a spreadsheet may have turned a key into this cell: into a truth value, the error of a
// formula, a number or a date. Any other difference is an edit.
export function isMangled(cell, key) {
  if (/^(true|false)$/i.test(key)) return truthOf(cell) === truthOf(key);
  if (cell.startsWith("#")) return key.startsWith("-");
  return /^-?\d+(e-?\d+)?$/i.test(key) ? isNumberOf(cell, key) : isDateOf(cell, key);
}

function isNumberOf(cell, key) {
  const rounded = /^-?\d([.,]\d+e[+-]?|e\+)\d+$/i.test(cell);
  return rounded || Number(cell) === Number(key) || cell === key.slice(0, 15).padEnd(key.length, "0"); // they keep 15 digits
}

const dateKey = /^([a-z]{3,9}-?\d{1,4}|\d{1,2}-?[a-z]{3,9}|\d{1,4}-\d{1,2}(-\d{1,4})?)$/i;
const dateCell = /^(\d{1,2}[-. ]+\p{L}{3}|\p{L}{3}[- ]\d\d|\d{1,4}[-/.]\d{1,2}[-/.]\d{1,4})$/u; // 1-Dec, Dec-20, 1/5/2027
const monthOf = (text) => /jan|feb|mar|apr|ma[yi]|jun|jul|aug|sep|o[ck]t|nov|de[cz]/.exec(text.toLowerCase())?.[0];

function isDateOf(cell, key) {
  if (!dateKey.test(key) || !dateCell.test(cell)) return false;
  const parts = key.match(/\d+/g).map((n) => n % 100);
  if (parts.length === 1 && (!monthOf(key) || monthOf(key) !== monthOf(cell))) return false;
  return cell.match(/\d+/g).every((n) => parts.includes(n % 100) || (n.length === 4 && parts.length === 2)); // they add the year
}
