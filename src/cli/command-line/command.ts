/** Defines commands: their words, arguments, options and examples, and the function that they run. */
import type { Argv, CommandModule, InferredOptionTypes, Options } from "yargs";
import { QuireError } from "../../base/errors.ts";
import { countOf } from "../options/unit-options.ts";
import { EXIT_CODES_HELP } from "./exit-codes.ts";
import { withoutMark } from "./operands.ts";
import { commandWords, missingCommand, usageErrorHandler } from "./usage-errors.ts";

type OptionTable = Readonly<Record<string, Options>>;

/** The key of the unparsed command line among the parsed arguments. No option can have this name. */
export const UNPARSED = "=unparsed";

/** The key of the function that receives the `ChosenCommand`. */
export const ON_CHOSEN = "=onChosen";

/** The command that a command line names, with its arguments. */
export interface ChosenCommand {
  wantsJson(): boolean;
  /**
   * Makes the checks that yargs lacks, and returns the function that runs the command.
   *
   * @throws QuireError INVALID_FIELD
   */
  check(): () => Promise<void>;
}

interface CommandSpec<P extends OptionTable, O extends OptionTable> {
  /** All words of the command and its arguments: `topic create <topic>`. */
  readonly usage: string;
  readonly summary: string;
  readonly positionals?: P;
  readonly options: O;
  readonly examples?: readonly (readonly [command: string, what: string])[];
  run(args: InferredOptionTypes<P> & InferredOptionTypes<O>): Promise<void>;
}

export function command<const P extends OptionTable, const O extends OptionTable>(
  spec: CommandSpec<P, O>,
): CommandModule {
  const words = commandWords(spec.usage);
  let parser: Argv | undefined;
  return {
    // yargs expects the command without the names of its command groups.
    command: spec.usage.slice(words.lastIndexOf(" ") + 1),
    describe: spec.summary,
    builder: (y) => {
      parser = y;
      for (const [name, positional] of Object.entries(spec.positionals ?? {})) y.positional(name, positional as never);
      y.options(spec.options)
        // `parseNumbers` needs the texts, because yargs would turn an empty one into 0.
        .string(numberNames(spec.options))
        .strict()
        .fail(
          usageErrorHandler({
            usage: spec.usage,
            options: Object.keys(spec.options),
            unknownFlags: () => unknownFlags(y),
          }),
        )
        .epilogue(EXIT_CODES_HELP);
      // The command and the description of an example are passed as one string. With two arguments, yargs would print
      // two columns and wrap long commands, and users could not copy them.
      for (const [example, what] of spec.examples ?? []) y.example(`# ${what}\n${example}`, "");
      return y;
    },
    handler: (args) => {
      // yargs formats the help text when it has called a handler, in case the handler fails. This one never does, and
      // formatting takes a tenth of a start.
      parser?.wrap(null);
      for (const name of Object.keys(spec.options)) parser?.hide(name);
      (args[ON_CHOSEN] as (chosen: ChosenCommand) => void)({
        wantsJson: () => args["json"] === true,
        check() {
          checkGivenOnce(args, spec.options);
          parseSwitches(args, spec.options);
          parseNumbers(args, spec.options);
          for (const name of Object.keys(spec.positionals ?? {})) {
            const given = args[name];
            if (given !== undefined)
              args[name] = Array.isArray(given) ? given.map(withoutMark) : withoutMark(String(given));
          }
          // The cast is safe, because yargs, `checkGivenOnce` and `parseNumbers` have checked all arguments.
          return () => spec.run(args as unknown as InferredOptionTypes<P> & InferredOptionTypes<O>);
        },
      });
    },
  };
}

/**
 * yargs lists every declared option among the aliases. Its own keys, and those of this file, do not begin with a
 * letter.
 */
const unknownFlags = ({ parsed }: Argv): string[] =>
  parsed === false
    ? []
    : Object.keys(parsed.argv).filter((name) => /^[a-z]/i.test(name) && !Object.hasOwn(parsed.aliases, name));

/**
 * Defines a command that consists of other commands, such as `quire topic`.
 *
 * @param words all of its words: `queue dead`
 */
export const commandGroup = (words: string, summary: string, commands: readonly CommandModule[]): CommandModule => ({
  command: words.slice(words.lastIndexOf(" ") + 1),
  describe: summary,
  builder: (y) => {
    for (const inner of commands) y.command(inner);
    return y
      .demandCommand(1, missingCommand(commands.map(nameOf)))
      .fail(usageErrorHandler({ usage: words, options: [] }))
      .strict();
  },
  handler: () => {},
});

export const nameOf = ({ command: usage }: CommandModule): string => String(usage).split(" ")[0] ?? "";

/**
 * Refuses several values for an option that takes only one, because yargs then returns a list.
 *
 * @throws QuireError INVALID_FIELD
 */
function checkGivenOnce(args: Readonly<Record<string, unknown>>, options: OptionTable): void {
  for (const [name, { array }] of Object.entries(options)) {
    if (array !== true && Array.isArray(args[name]))
      throw new QuireError("INVALID_FIELD", `--${name} is given ${args[name].length} times; give it once`);
  }
}

/**
 * Sets the switches that have a value, as in `--dry-run=yes`. yargs reads every value except `true` as false.
 *
 * @throws QuireError INVALID_FIELD
 */
function parseSwitches(args: Record<string, unknown>, options: OptionTable): void {
  for (const arg of args[UNPARSED] as readonly string[]) {
    const [, name = "", value = ""] = /^--([^=]+)=(.*)$/s.exec(arg) ?? [];
    if (options[name]?.type !== "boolean") continue;
    if (/^(true|yes|on|1)$/i.test(value)) args[name] = true;
    else if (!/^(false|no|off|0|)$/i.test(value))
      throw new QuireError("INVALID_FIELD", `--${name} is ${value}; use true or false, or leave out the value`);
  }
}

const numberNames = (options: OptionTable): string[] =>
  Object.keys(options).filter((name) => options[name]?.type === "number");

/**
 * Replaces the texts of numeric options with numbers. Refuses numbers that are negative or not whole, because no option
 * takes such a number. An empty text is usually an unset shell variable, and 0 would remove a limit.
 *
 * @throws QuireError INVALID_FIELD
 */
function parseNumbers(args: Record<string, unknown>, options: OptionTable): void {
  for (const name of numberNames(options)) {
    const parse = (text: unknown): number => {
      const value = countOf(name, String(text));
      if (value !== undefined) return value;
      throw new QuireError("INVALID_FIELD", `--${name} takes a whole number, 0 or more`);
    };
    const given = args[name];
    if (given !== undefined) args[name] = Array.isArray(given) ? given.map(parse) : parse(given);
  }
}
