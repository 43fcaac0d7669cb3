/**
 * Reads the commands in the remedy of a problem. They are read from its text, so an action has exactly the values that
 * the user sees, with brokers of any release.
 */
import type { Problem } from "../../../client/index.js";

/**
 * The commands that the console carries out, or whose output one of its pages shows. The others need the files of a
 * broker's machine.
 */
const COMMANDS = [
  "broker drain",
  "broker remove",
  "broker replace",
  "cluster rebalance",
  "cluster status",
  "consume",
  "group delete",
  "group describe",
  "queue dead list",
  "queue delete",
  "queue jobs",
  "queue update",
  "rule",
  "schedule list",
  "schedule set",
  "topic describe",
  "topic trim",
  "topic update",
  "transaction list",
] as const;

export type CoreCommand = (typeof COMMANDS)[number];

export interface Advice {
  readonly command: string;
  /** The word after the command, or empty. */
  readonly operand: string;
  /** The values by the names of their flags, without the dashes. */
  readonly flags: Readonly<Record<string, string>>;
}

export function adviceOf(
  { remedy, kafka }: Pick<Problem, "remedy" | "kafka">,
  protocolCommands: readonly string[] = [],
): Advice[] {
  const lines = [...remedy.matchAll(/`quire ([^`]+)`/g)].map(([, line = ""]) => line);
  // The name of a Kafka group can be any text, and could pose as a further command.
  return (kafka ? lines.slice(0, 1) : lines).flatMap((line) => {
    const command = [...COMMANDS, ...protocolCommands].find((words) => `${line} `.startsWith(`${words} `));
    if (command === undefined) return [];
    const [operand = ""] = line.slice(command.length + 1).split(" ");
    const flags = Object.fromEntries(
      [...line.matchAll(/ --([a-z-]+) (\w\S*)/g)].map(([, name = "", value = ""]) => [name, value]),
    );
    return [{ command, operand, flags }];
  });
}
