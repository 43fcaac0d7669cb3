/**
 * Creates the errors for wrong use of commands. Each error names the problem and the command that prints the help text.
 */
import { QuireError } from "../../base/errors.ts";
import { suggestions } from "../../base/text/suggest.ts";
import { withoutMark } from "./operands.ts";

/** Names that other programs use, with the commands that the user probably means. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  add: ["create", "set", "allow"],
  new: ["create", "set"],
  create: ["set", "add"],
  join: ["add"],
  ls: ["list"],
  info: ["describe"],
  show: ["describe"],
  alter: ["update"],
  change: ["update"],
  set: ["update"],
  drop: ["delete", "discard"],
  remove: ["delete", "discard"],
  rm: ["delete", "discard"],
  delete: ["discard", "remove"],
  purge: ["trim", "drain", "discard"],
  truncate: ["trim"],
  publish: ["produce"],
  send: ["produce"],
  read: ["consume"],
  subscribe: ["consume"],
  grant: ["allow"],
  revoke: ["delete", "remove"],
  acl: ["rule"],
  broker: ["server"],
  help: ["--help"],
  version: ["--version"],
};

/** Returns the words of a command before its arguments: `topic create` for `topic create <topic>`. */
export const commandWords = (usage: string): string => usage.split(/ ?[<[]/, 1)[0] ?? "";

const quire = (...words: readonly string[]): string => ["quire", ...words].filter((word) => word !== "").join(" ");

/** @param usage the command with its arguments, or the name of a group of commands; empty for the program itself */
const usageError = (problem: string, usage: string): QuireError =>
  new QuireError("INVALID_FIELD", `${problem}\nfor help: ${quire(commandWords(usage), "--help")}`);

/** @param group the name of a group of commands; empty for the program itself */
export function unknownCommand(group: string, word: string, commands: readonly string[]): QuireError {
  const synonyms = Object.hasOwn(SYNONYMS, word) ? SYNONYMS[word] : undefined;
  const synonym = synonyms?.find((each) => commands.includes(each) || (group === "" && each.startsWith("--")));
  const meant = (synonym === undefined ? suggestions(word, commands) : [synonym]).map((name) => quire(group, name));
  const remedy = meant.length === 0 ? `use one of ${commands.join(", ")}` : `did you mean ${meant.join(" or ")}?`;
  return usageError(`there is no command ${quire(group, word)}; ${remedy}`, group);
}

export const missingCommand = (commands: readonly string[]): string => `a command is missing: ${commands.join(", ")}`;

/**
 * Clearer texts for messages of yargs that users could misunderstand. For example, yargs names options without dashes.
 */
const REWORDED: readonly (readonly [message: RegExp, reworded: (found: readonly string[], usage: string) => string])[] =
  [
    [/^Not enough non-option arguments/, (_, usage) => `an argument is missing: ${quire(usage)}`],
    [/^Missing required arguments?: (.+)$/, ([, names = ""]) => `missing: ${names.replaceAll(/[^, ]+/g, "--$&")}`],
    [/^Not enough arguments following: (.+)$/, ([, name]) => `--${name} needs a value`],
    [
      /^Arguments (\S+) and (\S+) are mutually exclusive$/,
      ([, one, other]) => `--${one} and --${other} exclude each other; give one of them`,
    ],
    [
      /Argument: (\S+), Given: (.+), Choices: (.+)$/,
      ([, name, given, choices]) => `--${name} is ${given}; use one of ${choices}`.replaceAll('"', ""),
    ],
    [/^Unknown arguments?: (.+)$/, ([, names = ""]) => `unknown argument: ${names}`],
  ];

interface Usage {
  /**
   * The command with its arguments, as in `topic create <topic>`, or the name of a group of commands. Empty for the
   * program itself.
   */
  readonly usage: string;
  /** The names of the command's options, without dashes. */
  readonly options: readonly string[];
  readonly unknownFlags?: () => readonly string[];
}

/**
 * Returns a handler for `fail` of yargs. The handler throws INVALID_FIELD for wrong usage, and rethrows all other
 * errors.
 */
export function usageErrorHandler({ usage, options, unknownFlags }: Usage) {
  return (text: string | null, error: Error | undefined): void => {
    if (error !== undefined && error.name !== "YError") throw error;
    // An unknown flag takes the next word as its value, and yargs then reports only that this word is missing.
    const causes = text?.startsWith("Not enough non-option") ? (unknownFlags?.() ?? []) : [];
    const message =
      causes.length > 0 ? `Unknown arguments: ${causes.join(", ")}` : withoutMark(text ?? error?.message ?? "");
    const [problem = message] = REWORDED.flatMap(([pattern, reworded]) => {
      const found = pattern.exec(message);
      return found === null ? [] : [reworded(found, usage)];
    });
    const unknown = /^Unknown arguments?: (.+)$/.exec(message)?.[1]?.split(", ") ?? [];
    // yargs removes the dashes of options, so a word that begins with a dash is an operand.
    const meant = unknown.map((word) =>
      word.startsWith("-") ? [] : suggestions(word, [...options, "help", "version"]),
    );
    const remedies = meant
      .filter((names) => names.length > 0)
      .map((names) => `; did you mean --${names.join(" or --")}?`);
    throw usageError(`${problem}${remedies.join("")}`, usage);
  };
}
