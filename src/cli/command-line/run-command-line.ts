import yargs from "yargs";
import { checkEnvironment } from "../../node/settings.ts";
import { type ChosenCommand, ON_CHOSEN, UNPARSED } from "./command.ts";
import { EXIT_CODES_HELP, reportError } from "./exit-codes.ts";
import { commandNames, loadCommands } from "./load-commands.ts";
import { operandsFirst } from "./operands.ts";
import { missingCommand, usageErrorHandler } from "./usage-errors.ts";
import { version } from "./version.ts";

const WIDTH_MAX = 120;

/**
 * Parses a command line and runs its command. Reports an error on standard error and sets the exit code of this
 * process.
 *
 * @param args the arguments after the name of the program
 */
export async function runCommandLine(args: readonly string[]): Promise<void> {
  let chosen: ChosenCommand | undefined;
  try {
    checkEnvironment(process.env);
    chosen = await parseCommandLine(args);
    const run = chosen?.check();
    await run?.();
  } catch (thrown) {
    reportError(thrown, { json: chosen?.wantsJson() ?? operandsFirst(args, commandNames).includes("--json") });
  }
}

/**
 * Runs no command. Returns undefined after it has printed a help text or the version.
 *
 * @throws QuireError INVALID_FIELD
 */
export async function parseCommandLine(args: readonly string[]): Promise<ChosenCommand | undefined> {
  const ordered = operandsFirst(args, commandNames);
  let chosen: ChosenCommand | undefined;
  const onChosen = (command: ChosenCommand): void => {
    chosen = command;
  };
  await yargs()
    .scriptName("quire")
    // By default, yargs takes its language from the environment, but all other texts are English.
    .locale("en")
    .parserConfiguration({ "camel-case-expansion": false, "dot-notation": false, "boolean-negation": false })
    .usage("Quire, a replicated message broker.\n\n$0 COMMAND [OPTION …]")
    .command(await loadCommands(ordered))
    .demandCommand(1, missingCommand(commandNames))
    .strict()
    .fail(usageErrorHandler({ usage: "", options: [] }))
    .help()
    .alias("h", "help")
    // By default, yargs would report the version of the package in whose `node_modules` folder yargs is installed,
    // which can be a program that uses Quire.
    .version(version)
    .wrap(Math.min(WIDTH_MAX, process.stdout.columns ?? WIDTH_MAX))
    .epilogue(EXIT_CODES_HELP)
    // Without this, yargs would end the process after --help and --version, possibly before the text is written to a
    // pipe.
    .exitProcess(false)
    .parseAsync(ordered, { [UNPARSED]: ordered, [ON_CHOSEN]: onChosen });
  return chosen;
}
