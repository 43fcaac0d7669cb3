/**
 * Reads the commands in the remedy of a problem. They are read from its text, so an action has exactly the values that
 * the user sees, with brokers of any release.
 */
import type { Problem } from "../../../client/index.ts";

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
  "verify status",
] as const;

export type CoreCommand = (typeof COMMANDS)[number];

export interface Advice {
  readonly command: string;
  /** The word after the command, or empty. */
  readonly operand: string;
  /** The values by the names of their flags, without the dashes. */
  readonly flags: Readonly<Record<string, string>>;
}

/** A name in quotes can be any text, and must not pose as a flag or as a further command. */
const LINE = /`quire ((?:\\'|'[^']*'|[^`'\\])+)`/g;
const WORD = /(?:\\'|'[^']*'|[^ '\\])+/g;

const unquoted = (word: string): string => word.replace(/\\(')|'([^']*)'/g, "$1$2");

export function adviceOf(
  { remedy, kafka, topic }: Pick<Problem, "remedy" | "kafka"> & Partial<Pick<Problem, "topic">>,
  protocolCommands: readonly string[] = [],
): Advice[] {
  const lines = [...remedy.matchAll(LINE)].map(([, line = ""]) => line);
  // The name of a Kafka group can be any text, and could pose as a further command.
  return (kafka ? lines.slice(0, 1) : lines).flatMap((line) => {
    const command = [...COMMANDS, ...protocolCommands].find((words) => `${line} `.startsWith(`${words} `));
    if (command === undefined) return [];
    const words: readonly string[] = line.slice(command.length).match(WORD) ?? [];
    const flags = Object.fromEntries(
      words.flatMap((word, at) => {
        const value = words[at + 1] ?? "-";
        return word.startsWith("--") && !value.startsWith("-") ? [[word.slice(2), unquoted(value)]] : [];
      }),
    );
    // With a virtual host, these commands name an AMQP queue or stream, and the actions need its topic.
    const isOfTopic = "vhost" in flags && (command === "consume" || command.startsWith("topic "));
    const operand = isOfTopic ? topic : unquoted(words[0] ?? "");
    return operand === undefined ? [] : [{ command, operand, flags }];
  });
}
