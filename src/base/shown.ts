/** Keeps the input of users short in error messages, however large or deep it is. */

const VALUE_LENGTH_MAX = 100;
/** Names, paths and addresses are shorter, so a longer word is quoted input. */
const WORD_LENGTH_MAX = 600;
const LINE_LENGTH_MAX = 4_000;
const MESSAGE_LENGTH_MAX = 16_000;
/** Of each end of a longer line or message. Both ends fit into the status that a broker sends. */
const KEPT_LENGTH = 300;

/** Returns the beginning of a text, with the length of the whole text if something is left out. */
export const shortened = (text: string): string =>
  text.length <= VALUE_LENGTH_MAX ? text : `${beginningOf(text)} ${lengthOf(text)}`;

/** Returns any value like JSON, or its beginning. Never throws. */
export function shown(value: unknown): string {
  if (typeof value === "string")
    return value.length <= VALUE_LENGTH_MAX
      ? JSON.stringify(value)
      : `${JSON.stringify(beginningOf(value))} ${lengthOf(value)}`;
  if (typeof value === "function") return "a function";
  if (typeof value === "bigint") return shortened(`${value}n`);
  if (typeof value !== "object") return shortened(String(value));
  if (value instanceof Date && Number.isNaN(value.getTime())) return String(value);
  // Each part takes at least one character, so further parts would be cut off. Without them, the recursion is shallow.
  let partsLeft = VALUE_LENGTH_MAX;
  try {
    const text = String(
      JSON.stringify(value, (_, part: unknown) =>
        partsLeft-- < 0 ? undefined : typeof part === "bigint" ? String(part) : part,
      ),
    );
    return text.length <= VALUE_LENGTH_MAX ? text : beginningOf(text);
  } catch {
    return Array.isArray(value) ? "a list" : "an object";
  }
}

/** Shortens the overlong words and lines of a message, and then the message itself. */
export function abridged(message: string): string {
  if (message.length <= WORD_LENGTH_MAX) return message;
  const text = message.replace(/\S+/g, (word) =>
    word.length <= WORD_LENGTH_MAX ? word : shortened(word) + (/[;:,]/.exec(word.slice(-1))?.[0] ?? ""),
  );
  const lines = text.split("\n").map((line) => withoutMiddle(line, LINE_LENGTH_MAX));
  return withoutMiddle(lines.join("\n"), MESSAGE_LENGTH_MAX);
}

/** Keeps both ends, because the problem comes first and the remedy last. */
function withoutMiddle(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text;
  return wholeText(
    `${text.slice(0, KEPT_LENGTH)}… ${lengthOf(text.slice(KEPT_LENGTH, -KEPT_LENGTH))} …${text.slice(-KEPT_LENGTH)}`,
  );
}

const beginningOf = (text: string): string => `${wholeText(text.slice(0, VALUE_LENGTH_MAX))}…`;

const lengthOf = (text: string): string => `(${text.length.toLocaleString("en")} characters)`;

/** Removes half a surrogate pair, which a cut can leave. */
const wholeText = (text: string): string => text.replace(/\p{Surrogate}/gu, "");
