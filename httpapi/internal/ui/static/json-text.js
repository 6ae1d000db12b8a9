// Formatting JSON as text. JSON.parse would round integers above 2^53, such as the size of a key space.

const tokensOf = (json) => json.match(/"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]|[^\s"{}[\],:]+/g) ?? [];

// compact removes the white space between the tokens. It returns any other text than JSON as it is.
export function compact(text) {
  try {
    JSON.parse(text);
    return tokensOf(text).join("");
  } catch {
    return text;
  }
}

// indent takes one value, or several in a row.
export function indent(json) {
  let depth = 0;
  const newLine = (change) => `\n${"  ".repeat(depth += change)}`;

  return tokensOf(json).map((token) => {
    if (token === "{" || token === "[") return token + newLine(+1);
    if (token === "}" || token === "]") return newLine(-1) + token + (depth === 0 ? "\n" : "");
    if (token === ",") return token + newLine(0);
    return token === ":" ? ": " : token;
  }).join("");
}
