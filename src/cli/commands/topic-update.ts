import { QuireError } from "../../base/errors.ts";
import { ifGiven } from "../../base/if-given.ts";
import { compactionOf } from "../../base/topics/cleanup.ts";
import type { Quire, TopicDescription } from "../../client/index.ts";
import { growthOutlook } from "../../console/api/growth-outlook.ts";
import type { GrowthOutlook } from "../../console/api/messages.ts";
import { factorProblem, parentText } from "../../console/web/model/growth.ts";
import { checkHigherQuorums } from "../../tools/cluster-file/risks/check-higher-quorums.ts";
import { newRemovals } from "../../tools/cluster-file/risks/new-removals.ts";
import { command } from "../command-line/command.ts";
import { tieringNotes } from "../explain/tiering-notes.ts";
import { changeReplicas } from "../moves/change-replicas.ts";
import { throttleFrom, waitOptions } from "../moves/move-options.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption, topicArgument, yesOption } from "../options/shared-options.ts";
import {
  quorumOptions,
  refuseBareTime,
  settingRows,
  topicSettingOptions,
  topicSettingsFrom,
} from "../options/topic-settings.ts";
import { vhostOption, withTopicName } from "../options/vhost-option.ts";
import { isForPerson, paragraph, print, printJson, printMessage, table } from "../output/print.ts";
import { isConfirmed } from "../output/prompt.ts";
import { growWithProgress, orderLines, waitingLines } from "../status/growth.ts";
import { pendingChanges, printJsonWith, printPending } from "../status/pending-changes.ts";

export const topicUpdateCommand = command({
  usage: "topic update <topic>",
  summary: "Add partitions to a topic, and change its replicas, quorums and settings",
  positionals: topicArgument,
  options: {
    partitions: {
      type: "number",
      requiresArg: true,
      describe: "New number of partitions, which can only grow. Keys then go to other partitions than before",
    },
    "keep-order": {
      type: "boolean",
      default: false,
      describe: "Keep the records of each key in order. --partitions must be a multiple of the present number",
    },
    "dry-run": {
      type: "boolean",
      default: false,
      describe: "With --keep-order: show whose order cannot be kept and which groups would wait, and change nothing",
    },
    replicas: {
      type: "number",
      requiresArg: true,
      describe: "N: new number of copies of each partition. W and R become the majority unless they are given",
    },
    ...quorumOptions,
    ...topicSettingOptions,
    ...waitOptions,
    ...yesOption,
    ...jsonOption,
    ...vhostOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 topic update orders --retention-time 30d", "everything else stays unchanged"],
    [
      "$0 topic update orders --local-retention 6h --retention-time 0",
      "keeps six hours on the disks, and everything in the object store",
    ],
    [
      "$0 topic update orders --write-quorum 3 --read-quorum 2",
      "quire topic explain orders --write-quorum 3 … first shows what this means",
    ],
    [
      "$0 topic update orders --replicas 3",
      "shows the bytes to copy, and returns when every partition has three replicas",
    ],
    ["$0 topic update orders --partitions 12 --keep-order", "adds partitions under load, with each key in order"],
    ["$0 topic update orders --partitions 12 --yes", "without confirmation"],
  ],
  async run(given) {
    const args = await withTopicName(given);
    for (const option of ["retention-time", "local-retention", "compaction-lag", "tombstone-retention"] as const)
      refuseBareTime(option, args[option]);
    const settings = topicSettingsFrom(args);
    const quorums = { ...ifGiven("writeQuorum", args["write-quorum"]), ...ifGiven("readQuorum", args["read-quorum"]) };
    const change = {
      ...ifGiven("partitions", args.partitions),
      ...ifGiven("replicas", args.replicas),
      ...quorums,
      settings,
    };
    checkGrowthFlags(args);
    if (Object.keys({ ...change, ...settings }).length === 1) {
      throw new QuireError("INVALID_FIELD", "nothing to change; name a setting, such as --retention-time 30d");
    }
    const bytesPerSecond = throttleFrom(args);
    if (bytesPerSecond !== undefined && args.replicas === undefined)
      throw new QuireError("INVALID_FIELD", "--throttle needs --replicas, because nothing else moves records");
    const update = async (quire: Quire): Promise<Changed | undefined> => {
      const topic = quire.topic(args.topic);
      const before = await topic.describe();
      const { partitions = 0, replicas = before.replicas } = args;
      if (replicas === before.replicas) await checkHigherQuorums(quire, before, quorums);
      const outlook = args["keep-order"] ? await outlookFor(quire, before, partitions) : undefined;
      if (outlook !== undefined && args["dry-run"]) {
        if (args.json) printJson(outlook);
        else print([...orderLines(outlook), ...waitingLines(outlook)].join("\n"));
        return undefined;
      }
      if (partitions > before.partitions) {
        if (outlook !== undefined) printMessage(orderLines(outlook).join("\n"));
        const question = growth(before, partitions, args["keep-order"]);
        if (!(await isConfirmed({ question, word: args.topic, yes: args.yes }))) return undefined;
      }
      const removals = newRemovals(before, settings);
      if (
        removals.length > 0 &&
        !(await isConfirmed({ question: removals.join("\n"), word: args.topic, yes: args.yes }))
      )
        return undefined;
      if (outlook !== undefined) {
        const after = await growWithProgress(topic, { ...change, keepOrder: true });
        return { before, after, outlook: await growthOutlook(quire, args.topic) };
      }
      if (args.replicas === undefined) return { before, after: await topic.update(change) };
      const after = await changeReplicas(
        quire,
        before,
        { ...change, replicas: args.replicas },
        { ...args, bytesPerSecond },
      );
      return after && { before, after };
    };
    const changed = await withQuire(args, async (quire) => {
      const made = await update(quire);
      if (made === undefined) return undefined;
      const namesQuorums = args.replicas !== undefined || Object.keys(quorums).length > 0;
      const expected = { quorums: namesQuorums, firstNew: made.before.partitions };
      return { ...made, pending: await pendingChanges(quire, made.after, expected) };
    });
    if (changed === undefined) return;
    if (args.json) return printJsonWith(changed.after, changed.pending);
    print(difference(changed, changed.pending.length === 0));
    printPending(changed.pending);
    const notes = tieringNotes(changed.after, settings);
    if (notes.length > 0) print(["", ...notes].join("\n"));
  },
});

interface GrowthFlags {
  readonly partitions: number | undefined;
  readonly replicas: number | undefined;
  readonly "keep-order": boolean;
  readonly "dry-run": boolean;
}

/** @throws QuireError INVALID_FIELD */
function checkGrowthFlags({ partitions, replicas, "keep-order": keepOrder, "dry-run": dryRun }: GrowthFlags): void {
  if (dryRun && !keepOrder) throw new QuireError("INVALID_FIELD", "--dry-run needs --partitions and --keep-order");
  if (keepOrder && partitions === undefined)
    throw new QuireError("INVALID_FIELD", "--keep-order needs --partitions, the new number of partitions");
  if (keepOrder && replicas !== undefined)
    throw new QuireError("INVALID_FIELD", "--keep-order excludes --replicas; change the replicas first");
}

/** @throws QuireError INVALID_FIELD unless the topic can grow to this number */
async function outlookFor(quire: Quire, topic: TopicDescription, partitions: number): Promise<GrowthOutlook> {
  const problem = factorProblem(topic.partitions, partitions);
  if (problem !== undefined) throw new QuireError("INVALID_FIELD", `--partitions is ${partitions}. ${problem}`);
  return await growthOutlook(quire, topic.name);
}

function growth({ name, partitions, settings }: TopicDescription, more: number, keepsOrder: boolean): string {
  const step = `This changes topic ${name} from ${partitions} to ${more} partitions.`;
  if (keepsOrder) return `${step} Partitions cannot be removed.`;
  const change =
    `${step} Keys go to other partitions than before, and partitions cannot be removed. ` +
    "Only --keep-order keeps the records of each key in order.";
  return compactionOf(settings) === undefined
    ? change
    : `${change} Compaction keeps the last record of a key in its former partition, ` +
        "even after a tombstone in the new one.";
}

interface Changed {
  readonly before: TopicDescription;
  readonly after: TopicDescription;
  /** Present after a growth that keeps the order. */
  readonly outlook?: GrowthOutlook;
}

const CHILDREN_SHOWN_MAX = 24;

function childrenText({ before, after }: Changed): string {
  const added = after.partitions - before.partitions;
  if (added > CHILDREN_SHOWN_MAX) return `The parents of the new partitions: quire topic describe ${after.name}`;
  const children = Array.from({ length: added }, (_, at) => before.partitions + at);
  return table(
    ["NEW PARTITION", "PARENT"],
    children.map((child) => [child, parentText(after, child)]),
  );
}

function difference({ before, after, outlook }: Changed, isInEffect: boolean): string {
  const former = new Map(settingRows(before));
  const rows = settingRows(after).flatMap(([name, now]) =>
    former.get(name) === now ? [] : [[name, former.get(name) ?? "", now]],
  );
  if (rows.length === 0) return `Topic ${after.name} has these settings already.`;
  // A script gets the same headline and columns either way.
  const parts =
    isInEffect || !isForPerson(process.stdout)
      ? [`Topic ${after.name} is changed.`, "", table(["SETTING", "BEFORE", "NOW"], rows)]
      : [`The change of topic ${after.name} is accepted.`, "", table(["SETTING", "BEFORE", "REQUESTED"], rows)];
  if (after.partitions !== before.partitions && outlook !== undefined) {
    const waiting = waitingLines(outlook);
    parts.push("", childrenText({ before, after }), ...(waiting.length > 0 ? ["", ...waiting] : []));
  } else if (after.partitions !== before.partitions) {
    parts.push(
      "",
      paragraph(
        "Keys go to other partitions than before, so consumers may read a key's new records before its old ones. " +
          "Next time, --keep-order prevents that.",
      ),
    );
  }
  if (rows.some(([name]) => name === "quorum" || name === "flush"))
    parts.push(
      "",
      `The failures that it survives ${isInEffect ? "now" : "afterwards"}: quire topic explain ${after.name}`,
    );
  return parts.join("\n");
}
