/** The manual's lists of commands and exit codes. */
import type { Argv, CommandModule } from "yargs";
import { nameOf } from "../../src/cli/command-line/command.ts";
import { ExitCode } from "../../src/cli/command-line/exit-codes.ts";
import { commandNames, loadCommands } from "../../src/cli/command-line/load-commands.ts";
import { code, type Page, page, table } from "./page.ts";

const EXIT_MEANINGS: Readonly<Record<keyof typeof ExitCode, string>> = {
  ok: "Success",
  failed: "Failure",
  usage: "Invalid arguments or settings",
  unavailable: "The cluster is unreachable, unavailable or overloaded; try again",
  notFound: "Not found",
  alreadyExists: "Already exists",
  refused: "TLS failed, the credential was refused, or a permission is missing",
  drift: "`quire apply --check` has found a difference",
  bug: "A bug; please report it",
  interrupted: "Interrupted, or a change was not confirmed",
};

/** Returns the commands of a group, by recording what its builder passes to yargs. Empty for any other command. */
function membersOf({ builder }: CommandModule): CommandModule[] {
  const members: CommandModule[] = [];
  const recorder: Argv = new Proxy({} as Argv, {
    get: (_, method) => (argument: CommandModule) => {
      if (method === "command") members.push(argument);
      return recorder;
    },
  });
  (builder as (y: Argv) => Argv)(recorder);
  return members;
}

/** @param prefix the words before the command, such as `quire queue dead` */
function rowsOf(module: CommandModule, prefix: string): string[][] {
  const name = `${prefix} ${nameOf(module)}`;
  const members = membersOf(module);
  if (members.length === 0) return [[code(name), String(module.describe)]];
  return members.flatMap((member) => rowsOf(member, name));
}

/** `quire doctor` is also a group if a word follows it. An unknown word with `--help` loads all its members. */
async function loadCommand(name: string): Promise<CommandModule[]> {
  const alone = await loadCommands([name]);
  return name === "doctor" ? [...alone, ...(await loadCommands([name, "help", "--help"]))] : alone;
}

const commands = (await Promise.all(commandNames.map(loadCommand))).flat();

export function commandsPage(): Page {
  const commandRows = commands.flatMap((command) => rowsOf(command, "quire"));
  const exitRows = Object.entries(ExitCode).map(([name, exitCode]) => [
    String(exitCode),
    EXIT_MEANINGS[name as keyof typeof ExitCode],
  ]);
  return page({ path: "docs/reference/commands.md", title: "Commands and exit codes" }, [
    "`quire COMMAND --help` lists a command's arguments and options, with examples. " +
      "[Command line](docs/reference/command-line.md) has the conventions, input formats and profiles.",
    "## Commands",
    table(["Command", "Purpose"], commandRows),
    "## Exit codes",
    table(["Exit code", "Meaning"], exitRows),
  ]);
}
