/** Tables of commands that are loaded when they are needed. */
import type { CommandModule } from "yargs";
import { commandGroup } from "./command.ts";
import { withoutMark } from "./operands.ts";
import { unknownCommand } from "./usage-errors.ts";

/** Loads a command. @param args the words after its name */
type LoadCommand = (args: readonly string[]) => Promise<CommandModule>;
export type Commands = Readonly<Record<string, LoadCommand>>;

/** Returns the entry of a command that consists of other commands. @param words all of its words: `queue dead` */
export const lazyGroup =
  (words: string, summary: string, commands: Commands): LoadCommand =>
  async (args) =>
    commandGroup(words, summary, await load(words, commands, args));

/**
 * Loads the command with which the arguments begin, or all commands if they begin with none.
 *
 * @throws QuireError INVALID_FIELD
 */
export async function load(
  group: string,
  among: Commands,
  [word = "", ...rest]: readonly string[],
): Promise<CommandModule[]> {
  const name = withoutMark(word);
  const found = Object.hasOwn(among, name) ? among[name] : undefined;
  if (found !== undefined) return [await found(rest)];
  // The version needs no command, and loading all of them would take most of its time.
  if (name === "--version" && rest.length === 0) return [];
  const isCommand = name !== "" && !name.startsWith("-");
  if (isCommand && !rest.includes("--help") && !rest.includes("-h"))
    throw unknownCommand(group, name, Object.keys(among));
  return await Promise.all(Object.values(among).map((each) => each([])));
}
