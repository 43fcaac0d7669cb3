import { QuireError } from "../../base/errors.ts";
import { compactionOf } from "../../base/topics/cleanup.ts";
import { explainCompaction } from "../../base/topics/explain-compaction.ts";
import { type DurabilitySettings, explainDurability } from "../../base/topics/explain-durability.ts";
import { majority } from "../../base/topics/quorum-settings.ts";
import type { PartitionDescription, TopicDescription } from "../../client/index.ts";
import { pendingQuorums } from "../../console/web/model/pending-change.ts";
import { command } from "../command-line/command.ts";
import { currentTolerance, type PartitionReplicas } from "../explain/current-tolerance.ts";
import { currentToleranceText, explanationText } from "../explain/explanation-text.ts";
import { explainStore } from "../explain/tiering-notes.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { flushOptions, replicationOptions } from "../options/topic-settings.ts";
import { durationOf } from "../options/unit-options.ts";
import { paragraph, print } from "../output/print.ts";
import { printJsonWith, printPending } from "../status/pending-changes.ts";

const REPLICAS_DEFAULT = 3;
const FLUSH_INTERVAL_MS_DEFAULT = 1_000;

export const topicExplainCommand = command({
  usage: "topic explain [topic]",
  summary: "Show which failures stop writes, stop elections or lose data",
  positionals: {
    topic: { type: "string", describe: "Name of the topic. Without it, only the given settings are explained" },
  },
  options: { ...replicationOptions, ...flushOptions, ...jsonOption, ...connectionOptions },
  examples: [
    ["$0 topic explain orders", "a topic with its settings, and the failures that it survives now"],
    ["$0 topic explain orders --write-quorum 3", "the same topic with another write quorum"],
    ["$0 topic explain --replicas 5 --write-quorum 4 --read-quorum 3", "settings of a topic that does not exist yet"],
  ],
  async run(args) {
    const { topic: name } = args;
    const isUnchanged =
      args.replicas === undefined && args["write-quorum"] === undefined && args["read-quorum"] === undefined;
    const topic =
      name === undefined
        ? undefined
        : await withQuire(args, (quire) => quire.topic(name).describe({ replicaStates: isUnchanged }));
    const settings = settingsOf(topic, args);
    const explanation = explainDurability(settings);
    const pending = [topic && pendingQuorums(topic)].flatMap((sentence) => sentence ?? []);
    // The requested quorums say nothing about the present while the former ones are in effect.
    const now =
      topic !== undefined && isUnchanged && pending.length === 0
        ? currentTolerance(topic.partitionStates.map(replicasOf), explanation.tolerance)
        : [];
    const store = topic && explainStore(topic.settings);
    if (args.json)
      return printJsonWith(
        {
          ...settings,
          ...explanation,
          ...(store !== undefined && { store }),
          ...(now.length > 0 && { now }),
        },
        pending,
      );
    const title =
      name === undefined ? "These settings" : isUnchanged ? `Topic ${name}` : `Topic ${name} with these settings`;
    print(explanationText(title, settings, explanation));
    if (store !== undefined) print(`\n${paragraph(`Store: ${store}`)}`);
    const compaction = topic && compactionOf(topic.settings);
    if (compaction !== undefined) print(`\n${paragraph(`Compaction ${explainCompaction(compaction)}`)}`);
    if (now.length > 0) print(`\n${currentToleranceText(now)}`);
    printPending(pending);
  },
});

interface SettingArgs {
  readonly replicas: number | undefined;
  readonly "write-quorum": number | undefined;
  readonly "read-quorum": number | undefined;
  readonly flush: "batch" | "interval" | undefined;
  readonly "flush-interval": string | undefined;
}

/**
 * Returns the settings to explain: the given ones, otherwise those of the topic, otherwise the defaults of a new topic.
 *
 * @throws QuireError INVALID_FIELD
 */
function settingsOf(topic: TopicDescription | undefined, args: SettingArgs): DurabilitySettings {
  const n = args.replicas ?? topic?.replicas ?? REPLICAS_DEFAULT;
  // With `--replicas`, the topic's W and R are not used, because they may be invalid for another N.
  const quorums = args.replicas === undefined ? topic : undefined;
  const interval = args["flush-interval"];
  const flushIntervalMs =
    interval === undefined
      ? (topic?.settings.flushIntervalMs ?? FLUSH_INTERVAL_MS_DEFAULT)
      : durationOf("flush-interval", interval);
  if (flushIntervalMs === undefined)
    throw new QuireError("INVALID_FIELD", `--flush-interval ${interval} is not a duration such as 1s`);
  return {
    quorum: {
      n,
      w: args["write-quorum"] ?? quorums?.writeQuorum ?? majority(n),
      r: args["read-quorum"] ?? quorums?.readQuorum ?? majority(n),
    },
    flush: args.flush ?? topic?.settings.flush ?? "batch",
    flushIntervalMs,
  };
}

const replicasOf = ({ partition, leader = 0, replicas, replicaStates }: PartitionDescription): PartitionReplicas => ({
  partition,
  leader,
  replicas: replicaStates ?? replicas.map((nodeId) => ({ nodeId, condition: "unknown" })),
});
