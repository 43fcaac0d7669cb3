import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { ResetGroupOptions } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { OFFSET_VALUES, parseOffsetOption } from "../options/offset-option.ts";
import { dryRunOption, jsonOption } from "../options/shared-options.ts";
import { print, printJson, table } from "../output/print.ts";
import { kafkaOption, noteKafkaGroup } from "../status/kafka-group.ts";

export const groupResetCommand = command({
  usage: "group reset <group>",
  summary: "Change the committed offsets of a consumer group that has no members",
  positionals: {
    group: {
      type: "string",
      demandOption: true,
      describe: "Name of the consumer group, which is created if it does not exist",
    },
  },
  options: {
    topic: {
      type: "string",
      array: true,
      demandOption: true,
      requiresArg: true,
      describe: "A topic, or some of its partitions: orders:0,3; can be given several times",
    },
    to: {
      type: "string",
      requiresArg: true,
      demandOption: true,
      describe: `First record to process: ${OFFSET_VALUES}`,
    },
    ...kafkaOption,
    ...dryRunOption,
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 group reset billing --topic orders --to earliest", "process all records again"],
    ["$0 group reset billing --topic orders --to 2h", "process the records of the last two hours again"],
    ["$0 group reset billing --topic orders:2 --to 1200 --dry-run", "show the change of one partition"],
  ],
  async run(args) {
    const to = parseOffsetOption("to", args.to, systemClock.wallMs());
    const topics = parseTopics(args.topic);
    const answers = await withQuire(args, async (quire) => {
      await noteKafkaGroup(quire, args);
      return await quire.groups().reset(args.group, { topics, to, kafka: args.kafka, validateOnly: args["dry-run"] });
    });
    if (answers.some(({ error }) => error !== undefined)) process.exitCode = ExitCode.failed;
    const results = answers.map(({ error, ...answer }) => ({
      ...answer,
      error: error === undefined ? null : { reason: error.reason, message: error.message },
    }));
    if (args.json) return printJson(results);
    print(
      table(
        ["TOPIC", "PARTITION", "BEFORE", args["dry-run"] ? "WOULD BE" : "NOW", ""],
        results.map(({ topic, partition, before, offset, error }) => [
          topic,
          partition,
          before ?? "-",
          offset ?? "unchanged",
          error?.message ?? "",
        ]),
      ),
    );
  },
});

/**
 * Returns the partitions to reset for each topic. An empty list means all partitions of the topic.
 *
 * @throws QuireError INVALID_FIELD
 */
function parseTopics(given: readonly string[]): ResetGroupOptions["topics"] {
  const topics = new Map<string, readonly number[]>();
  for (const text of given) {
    const [, name = "", list] = /^([^:]+)(?::(\d+(?:,\d+)*))?$/.exec(text) ?? [];
    if (name === "")
      throw new QuireError(
        "INVALID_FIELD",
        `--topic ${text} is neither a topic nor a topic with partitions, such as orders:0,3`,
      );
    const earlier = topics.get(name);
    const isWhole = list === undefined || earlier?.length === 0;
    topics.set(name, isWhole ? [] : [...(earlier ?? []), ...list.split(",").map(Number)]);
  }
  return Object.fromEntries(topics);
}
