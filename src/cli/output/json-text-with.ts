import { escapeControls, jsonText } from "./print.ts";

/** A string, an empty object or list, a punctuation mark, or any other value. */
const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g;
/** Deeper levels are not indented further, because the output would grow with the square of the depth. */
const DEPTH_MAX = 50;

/**
 * Formats an object like `printJson`, with stored JSON as the value of one field. The stored text is only indented,
 * because parsing would round its large numbers. A reviver with `JSON.rawJSON` would keep them, but it overflows the
 * stack at about 3,000 levels.
 *
 * @param stored must be valid JSON
 */
export function jsonTextWith(fields: object, name: string, stored: string): string {
  // No string contains a line break, so this matches only the field of the outermost object.
  const start = `\n  ${jsonText(name)}: `;
  return jsonText({ ...fields, [name]: null }, 2).replace(`${start}null`, () => start + indented(stored));
}

function indented(json: string): string {
  let depth = 1;
  const newLine = (): string => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  let text = "";
  for (const [token] of json.matchAll(TOKEN)) {
    if (token === "{" || token === "[") {
      depth += 1;
      text += token + newLine();
    } else if (token === "}" || token === "]") {
      depth -= 1;
      text += newLine() + token;
    } else if (token === ",") text += token + newLine();
    else if (token === ":") text += ": ";
    else text += token.startsWith('"') ? escapeControls(token) : token.replace(/\s+/, "");
  }
  return text;
}
