/** Finds the command lines and the bare flags in a text. */
import { beginsCommand, type Command, commands } from "./command-table.ts";
import { HOLE, type UserText } from "./user-texts.ts";

export interface CommandLine {
  /** The words of the command, or of a group of commands. */
  readonly words: readonly string[];
  /** The arguments after them. */
  readonly rest: readonly string[];
  readonly operands: number;
  /**
   * Whether a user would copy it as it is. Otherwise it names a command or a flag, and may lack what the command
   * requires.
   */
  readonly isComplete: boolean;
}

export interface Advice {
  readonly lines: readonly CommandLine[];
  readonly bareFlags: readonly string[];
}

/** The program's name where it begins a command line, and not where it names a user, a container or a folder. */
const PROGRAM =
  /(?<![\w/.=@$-]|(?:-[ugo]|--name|--namespace|helm \w+|statefulset|chown|exec(?= quire quire)) )quire (?=[a-z-])/g;
const FLAG = /(?<![\w-])--[a-z][a-z0-9-]*(?![\w-])/g;
const SHELL_WORD = /(?:'[^']*'|"[^"]*"|[^\s'"])+/g;

/** Whether a word stands for a value that the reader or the program fills in: `TOPIC`, `$n`, or a computed part. */
export const isPlaceholder = (word: string): boolean => word.includes(HOLE) || /^(?:[A-Z][A-Z_]*|\$\w+)$/.test(word);

export const optionOf = (command: Command | undefined, flag: string) => command?.options[flag.replace(/^--/, "")];

/** True for an unknown flag too, so that the parser refuses the flag and not the word after it. */
export const takesValue = (command: Command | undefined, word: string): boolean =>
  /^--(?!help$)[^=]+$/.test(word) && optionOf(command, word)?.type !== "boolean";

export function adviceIn({ file, text, isShell }: UserText): Advice {
  const lines: CommandLine[] = [];
  let prose = "";
  let at = 0;
  for (const { index } of text.matchAll(PROGRAM)) {
    if (index < at) continue;
    const quote = /([`"])(?:npx |sudo -u quire )?$/.exec(text.slice(0, index))?.[1];
    const found = lineAt(text.slice(index), isShell ? "shell" : (quote ?? "prose"));
    // Prose also uses the name as a noun.
    if (found.line.words.length === 0 && quote === undefined && !isShell) continue;
    lines.push(found.line);
    prose += `${text.slice(at, index)} `;
    at = index + found.length;
  }
  prose += text.slice(at);
  if (isShell) return { lines, bareFlags: [] };
  // In a page, other code is the command line of another program.
  const own = file.startsWith("src/")
    ? prose
    : prose.replace(/`([^`]*)`/g, (_, code: string) => (code.startsWith("--") ? code : ""));
  // A flag such as `--source-${name}` is known only when the program runs.
  return { lines, bareFlags: (own.match(FLAG) ?? []).filter((flag) => !flag.endsWith("-")) };
}

/** @param enclosure `shell`, `prose`, or the quotation mark around the command line */
function lineAt(text: string, enclosure: string): { line: CommandLine; length: number } {
  const ends: Readonly<Record<string, RegExp>> = {
    shell: / [|#<>&]| {3}|; |\)$|$/,
    prose: /[;:,.](?:\s|$)| \(|[)\n`"]| [|#<>&]| {3}|$/,
  };
  // Within quotes, a shell sees no operators.
  const unquoted =
    enclosure === "shell" ? text.replace(/'[^']*'|"[^"]*"/g, (quoted) => "_".repeat(quoted.length)) : text;
  const end = unquoted.search(ends[enclosure] ?? new RegExp(`${enclosure}| \\\\?[|#<>&]|$`));
  const found = [...text.slice(0, end).matchAll(SHELL_WORD)].slice(1);
  const given = found.map(([word]) => word.replace(/'([^']*)'|"([^"]*)"/g, "$1$2").replace(/^([a-z-]*[a-z])…$/, "$1"));
  let wordCount = 0;
  while (wordCount < given.length && beginsCommand(given.slice(0, wordCount + 1))) wordCount += 1;
  const words = given.slice(0, wordCount);
  const { rest, count, operands, hasOperand } = argumentsOf(words, given.slice(wordCount), enclosure === "prose");
  const last = found[wordCount + count - 1];
  const isOpenEnded = / …$/.test(text.slice(0, end));
  return {
    line: { words, rest, operands, isComplete: enclosure === "shell" || (hasOperand && !isOpenEnded) },
    length: last === undefined ? 0 : last.index + last[0].length,
  };
}

/**
 * In prose, a command line ends at the first word for which the command has no place. `count` includes the placeholders
 * that `rest` leaves out.
 */
function argumentsOf(
  words: readonly string[],
  given: readonly string[],
  isProse: boolean,
): { rest: string[]; count: number; operands: number; hasOperand: boolean } {
  const command = commands.find(({ name }) => name === words.join(" "));
  const rest: string[] = [];
  let [count, operands, hasOperand] = [0, 0, false];
  for (const word of given) {
    const isOption = (word.startsWith("-") && !rest.includes("--")) || takesValue(command, rest.at(-1) ?? "");
    const isPlainWord = isProse && /^[a-z]+$/.test(word);
    if (isOption) rest.push(word);
    else if (operands < (command?.operandsMax ?? 0)) {
      rest.push(word);
      operands += 1;
      hasOperand ||= !isPlainWord;
    } else if (isProse && command !== undefined && !isPlaceholder(word)) break;
    // Without a place of its own, a placeholder stands for further options, or for a command of the group.
    else if (isPlaceholder(word)) {
      if (command === undefined) break;
    } else rest.push(word);
    count += 1;
  }
  return { rest, count, operands, hasOperand };
}
