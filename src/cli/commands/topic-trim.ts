import { QuireError, toQuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { Quire, Topic } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { OFFSET_VALUES, type OffsetOption, parseOffsetOption } from "../options/offset-option.ts";
import { dryRunOption, jsonOption, partitionsOption, topicArgument, yesOption } from "../options/shared-options.ts";
import { vhostOption, withTopicName } from "../options/vhost-option.ts";
import { plural, print, printJson, printMessage, table } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { typedName } from "../queues/find-queue.ts";

export const topicTrimCommand = command({
  usage: "topic trim <topic>",
  summary: "Delete the oldest records of a topic. Queue groups lose the jobs among them",
  positionals: topicArgument,
  options: {
    before: {
      type: "string",
      requiresArg: true,
      demandOption: true,
      describe: `First record to keep: ${OFFSET_VALUES}`,
    },
    ...partitionsOption,
    ...dryRunOption,
    ...yesOption,
    ...jsonOption,
    ...vhostOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 topic trim orders --before 30d --dry-run", "count the records that are older than 30 days"],
    ["$0 topic trim orders --before 1200 --partition 3 --yes", "an offset needs its partition"],
    ["$0 topic trim orders --before latest", "delete all records, and keep the topic"],
  ],
  async run(given) {
    const args = await withTopicName(given);
    const before = parseOffsetOption("before", args.before, systemClock.wallMs());
    const steps = await withQuire(args, async (quire) => {
      const topic = quire.topic(args.topic);
      const plan = await planTrim(topic, before, args.partition);
      const records = plan.reduce((sum, { earliest, keepFrom }) => sum + keepFrom - earliest, 0);
      const warning = records > 0 ? await jobWarning(quire, args.topic) : undefined;
      if (warning !== undefined) printMessage(warning);
      if (args["dry-run"]) return plan;
      const question = `This deletes the oldest ${plural(records, "record")} of topic ${args.topic}.`;
      if (records > 0 && !(await isConfirmed({ question, word: args.topic, yes: args.yes }))) return undefined;
      return await Promise.all(plan.map((step) => trim(topic, step)));
    });
    if (steps === undefined) return;
    if (steps.some(({ error }) => error !== undefined)) process.exitCode = ExitCode.failed;
    const results = steps.map(({ partition, earliest, keepFrom, error }) => ({
      partition,
      before: earliest,
      now: keepFrom,
      records: keepFrom - earliest,
      error: error ?? null,
    }));
    if (args.json) return printJson(results);
    print(
      table(
        args["dry-run"]
          ? ["PARTITION", "EARLIEST", "WOULD BE", "WOULD DELETE", ""]
          : ["PARTITION", "EARLIEST BEFORE", "NOW", "DELETED", ""],
        results.map(({ partition, before: earliest, now, records, error }) => [
          partition,
          earliest,
          now,
          records,
          error?.message ?? "",
        ]),
      ),
    );
  },
});

/** Says that a trim discards jobs. Returns undefined if the topic has no queue group. */
async function jobWarning(quire: Quire, topic: string): Promise<string | undefined> {
  const queues = await quire.queues({ topic });
  if (queues.length === 0) return undefined;
  const groups = `queue ${queues.length === 1 ? "group" : "groups"} ${queues.map(typedName).join(", ")}`;
  return (
    `Trimming discards the unfinished jobs and dead letters of ${groups} among the deleted records, ` +
    "delayed jobs included."
  );
}

/** The planned or completed trim of one partition. */
interface TrimStep {
  readonly partition: number;
  /** The earliest offset before the change. */
  readonly earliest: number;
  /** The earliest offset after the change; equal to `earliest` if nothing is deleted. */
  readonly keepFrom: number;
  readonly error?: { readonly reason: string; readonly message: string };
}

/** @throws QuireError INVALID_FIELD, TOPIC_NOT_FOUND, PARTITION_NOT_FOUND, OFFSET_OUT_OF_RANGE */
async function planTrim(
  topic: Topic<unknown>,
  before: OffsetOption,
  partitions: readonly number[] | undefined,
): Promise<TrimStep[]> {
  const earliest = await topic.offsets("earliest");
  const isOffset = typeof before === "object" && "offset" in before;
  if (isOffset && partitions === undefined && earliest.size > 1) {
    throw new QuireError(
      "INVALID_FIELD",
      `--before ${before.offset} is an offset in one partition, but topic ${topic.name} has ${earliest.size}; ` +
        "name the partition with --partition",
    );
  }
  const found = await topic.offsets(isOffset ? "latest" : before);
  return [...new Set(partitions ?? earliest.keys())].map((partition) => {
    const first = earliest.get(partition);
    const offset = found.get(partition);
    if (first === undefined || offset === undefined)
      throw new QuireError("PARTITION_NOT_FOUND", `topic ${topic.name} has no partition ${partition}`);
    if (isOffset && before.offset > offset) {
      throw new QuireError(
        "OFFSET_OUT_OF_RANGE",
        `--before ${before.offset} is beyond the end of ${topic.name}/${partition}, which is offset ${offset}`,
      );
    }
    return { partition, earliest: first, keepFrom: Math.max(first, isOffset ? before.offset : offset) };
  });
}

async function trim(topic: Topic<unknown>, step: TrimStep): Promise<TrimStep> {
  if (step.keepFrom === step.earliest) return step;
  try {
    return { ...step, keepFrom: await topic.trim(step.partition, step.keepFrom) };
  } catch (thrown) {
    const { reason, message } = toQuireError(thrown);
    return { ...step, keepFrom: step.earliest, error: { reason, message } };
  }
}
