import { QuireError } from "../../base/errors.js";
import { ifGiven } from "../../base/if-given.js";
import { compactionOf } from "../../base/topics/cleanup.js";
import type { TopicDescription } from "../../client/index.js";
import { checkHigherQuorums } from "../../tools/cluster-file/risks/check-higher-quorums.js";
import { newRemovals } from "../../tools/cluster-file/risks/new-removals.js";
import { command } from "../command-line/command.js";
import { tieringNotes } from "../explain/tiering-notes.js";
import { changeReplicas } from "../moves/change-replicas.js";
import { throttleFrom, waitOptions } from "../moves/move-options.js";
import { connectionOptions, withQuire } from "../options/connection.js";
import { jsonOption, topicArgument, yesOption } from "../options/shared-options.js";
import {
  quorumOptions,
  refuseBareTime,
  settingRows,
  topicSettingOptions,
  topicSettingsFrom,
} from "../options/topic-settings.js";
import { paragraph, print, printJson, table } from "../output/print.js";
import { isConfirmed } from "../output/prompt.js";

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
    ["$0 topic update orders --partitions 12 --yes", "without confirmation"],
  ],
  async run(args) {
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
    if (Object.keys({ ...change, ...settings }).length === 1) {
      throw new QuireError("INVALID_FIELD", "nothing to change; name a setting, such as --retention-time 30d");
    }
    const bytesPerSecond = throttleFrom(args);
    if (bytesPerSecond !== undefined && args.replicas === undefined)
      throw new QuireError("INVALID_FIELD", "--throttle needs --replicas, because nothing else moves records");
    const changed = await withQuire(args, async (quire) => {
      const topic = quire.topic(args.topic);
      const before = await topic.describe();
      const { partitions = 0, replicas = before.replicas } = args;
      if (replicas === before.replicas) await checkHigherQuorums(quire, before, quorums);
      if (
        partitions > before.partitions &&
        !(await isConfirmed({ question: growth(before, partitions), word: args.topic, yes: args.yes }))
      )
        return undefined;
      const removals = newRemovals(before, settings);
      if (
        removals.length > 0 &&
        !(await isConfirmed({ question: removals.join("\n"), word: args.topic, yes: args.yes }))
      )
        return undefined;
      if (args.replicas === undefined) return { before, after: await topic.update(change) };
      const after = await changeReplicas(
        quire,
        before,
        { ...change, replicas: args.replicas },
        { ...args, bytesPerSecond },
      );
      return after && { before, after };
    });
    if (changed === undefined) return;
    if (args.json) return printJson(changed.after);
    print(difference(changed.before, changed.after));
    const notes = tieringNotes(changed.after, settings);
    if (notes.length > 0) print(["", ...notes].join("\n"));
  },
});

function growth({ name, partitions, settings }: TopicDescription, more: number): string {
  const change =
    `This changes topic ${name} from ${partitions} to ${more} partitions. ` +
    "Keys go to other partitions than before, and partitions cannot be removed.";
  return compactionOf(settings) === undefined
    ? change
    : `${change} Compaction keeps the last record of a key in its former partition, ` +
        "even after a tombstone in the new one.";
}

function difference(before: TopicDescription, after: TopicDescription): string {
  const former = new Map(settingRows(before));
  const rows = settingRows(after).flatMap(([name, now]) =>
    former.get(name) === now ? [] : [[name, former.get(name) ?? "", now]],
  );
  if (rows.length === 0) return `Topic ${after.name} has these settings already.`;
  const parts = [`Topic ${after.name} is changed.`, "", table(["SETTING", "BEFORE", "NOW"], rows)];
  if (after.partitions !== before.partitions) {
    parts.push(
      "",
      paragraph(
        "Keys go to other partitions than before, so consumers may read a key's new records before its old ones.",
      ),
    );
  }
  if (rows.some(([name]) => name === "quorum" || name === "flush"))
    parts.push("", `The failures that it survives now: quire topic explain ${after.name}`);
  return parts.join("\n");
}
