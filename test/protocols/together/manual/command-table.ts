/** Lists all commands, by calling their builders with an object that records what yargs would get. */
import type { Argv, CommandModule, Options } from "yargs";
import { nameOf } from "../../../../src/cli/command-line/command.ts";
import { loadCommands } from "../../../../src/cli/command-line/load-commands.ts";

export interface Command {
  /** All its words: `topic create`. */
  readonly name: string;
  readonly operandsMin: number;
  readonly operandsMax: number;
  readonly options: Readonly<Record<string, Options>>;
  readonly examples: readonly string[];
}

function commandsOf(module: CommandModule, group: string): Command[] {
  const calls: (readonly [method: string | symbol, first: unknown])[] = [];
  const record = (method: string | symbol) => (first: unknown) => {
    calls.push([method, first]);
    return recorder;
  };
  const recorder: Argv = new Proxy({} as Argv, { get: (_, method) => record(method) });
  (module.builder as (y: Argv) => Argv)(recorder);
  const given = <T>(wanted: string): T[] =>
    calls.filter(([method]) => method === wanted).map(([, first]) => first as T);
  const name = `${group} ${nameOf(module)}`.trim();
  const [options] = given<Command["options"]>("options");
  if (options === undefined) return given<CommandModule>("command").flatMap((inner) => commandsOf(inner, name));
  const usage = String(module.command);
  const examples = given<string>("example").map((example) => example.replace(/^#.*\n/, "").replaceAll("$0", "quire"));
  return [
    {
      name,
      operandsMin: usage.split("<").length - 1,
      operandsMax: usage.includes("..") ? Number.POSITIVE_INFINITY : usage.split(" ").length - 1,
      options,
      examples,
    },
  ];
}

// `doctor` is a group only if a word follows it.
const modules = [
  ...(await loadCommands([])),
  ...(await loadCommands(["doctor", "recover"])),
  ...(await loadCommands(["doctor", "survey"])),
  ...(await loadCommands(["doctor", "lost-records"])),
];

export const commands: readonly Command[] = modules.flatMap((module) => commandsOf(module, ""));

/** Whether the words are a command, or the beginning of one. */
export const beginsCommand = (words: readonly string[]): boolean =>
  commands.some(({ name }) => `${name} `.startsWith(`${words.join(" ")} `));
