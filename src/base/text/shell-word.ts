/** Quotes names for commands that a person may copy into a shell. */

/** A backquote would end a command in a sentence, and the others cannot be seen or copied. */
const ESCAPED = /[`\p{C}\p{Zl}\p{Zp}]/u;

/** No argument can contain a zero byte. A shell would cut the name there, and so name something else. */
const escapes = (character: string): string =>
  Array.from(
    new TextEncoder().encode(character === "\0" ? "\ufffd" : character),
    (byte) => `\\x${byte.toString(16).padStart(2, "0")}`,
  ).join("");

/** Like `shellWord`, with quotes also where a shell needs none. */
export function quotedWord(text: string): string {
  if (!ESCAPED.test(text)) return `'${text.replaceAll("'", "'\\''")}'`;
  const characters = Array.from(text, (each) => (ESCAPED.test(each) || "'\\".includes(each) ? escapes(each) : each));
  return `$'${characters.join("")}'`;
}

/** Returns a name as one argument. */
export const shellWord = (text: string): string => (/^(?!=)[\w.:/@+=,-]+$/.test(text) ? text : quotedWord(text));

/** Whether the command line would read an operand as an option, or as a request for help. */
export const looksLikeOption = (operand: string): boolean => operand.startsWith("-") || operand === "help";

/** Returns the last argument of a command, which may look like an option. */
export const lastOperand = (text: string): string => `${looksLikeOption(text) ? "-- " : ""}${shellWord(text)}`;

/** `--vhost shop`, or `--vhost=-shop`. */
export const optionWords = (option: string, value: string): string =>
  `--${option}${value.startsWith("-") ? "=" : " "}${shellWord(value)}`;
