import type { Quire, ReplicaDescription, TopicDescription } from "../../client/index.ts";
import { parentText } from "../../console/web/model/growth.ts";
import { formerQuorums, pendingQuorums } from "../../console/web/model/pending-change.ts";
import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption, topicArgument } from "../options/shared-options.ts";
import { settingRows } from "../options/topic-settings.ts";
import { vhostOption, withTopicName } from "../options/vhost-option.ts";
import { paragraph, plural, properties, table } from "../output/print.ts";
import { servedQueueRows } from "../output/served-queue-text.ts";
import { unfinishedGrowthText } from "../status/growth.ts";
import { missingInTopic } from "../status/incomplete-replicas.ts";
import { type TierStatus, tierStatusOf, tierStatusText } from "../status/tier-status.ts";

export const topicDescribeCommand = command({
  usage: "topic describe <topic>",
  summary: "Show a topic's settings, and the leader, replicas and offsets of each partition",
  positionals: topicArgument,
  options: { ...vhostOption, ...watchOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 topic describe orders", "COMPLETE lists the replicas that have every committed record"]],
  async run(given) {
    const args = await withTopicName(given);
    await showReport(args, {
      title: `quire topic describe ${args.topic}`,
      get: (quire) => describe(quire, args.topic),
      json: jsonOf,
      text: textOf,
    });
  },
});

/** Brokers keep notes of their own among the configurations of Kafka. */
const OWN_MARKS = /^(quire|rocketmq)\./;

/** A topic, and its partitions with their offsets. */
interface Described {
  readonly topic: TopicDescription;
  readonly tiers: TierStatus | undefined;
  /** The configurations from Kafka clients that have no setting of their own, such as `compression.type`. */
  readonly kafkaConfigs: Readonly<Record<string, string>>;
  readonly partitions: readonly (TopicDescription["partitionStates"][number] & {
    readonly parked?: true;
    readonly earliest: number | undefined;
    readonly latest: number | undefined;
  })[];
}

async function describe(quire: Quire, name: string): Promise<Described> {
  const found = quire.topic(name);
  const topic = await found.describe({ replicaStates: true });
  // A request for the offsets of a parked partition would open it.
  const reported = await quire
    .statistics()
    .partitions(name)
    .catch(() => []);
  const parked = new Map(reported.filter((each) => each.parked).map((each) => [each.partition, each]));
  const open = {
    partitions: topic.partitionStates.flatMap(({ partition }) => (parked.has(partition) ? [] : partition)),
  };
  // While a partition has no leader, the offsets are unknown. The rest of the description is then shown without them.
  const [earliest, latest] =
    open.partitions.length === 0
      ? []
      : await Promise.all([found.offsets("earliest", open), found.offsets("latest", open)]).catch(() => []);
  // Only the controller is asked for them, and the rest is most useful while there is none.
  const configs = await (await quire.backupCalls()).kafkaConfigs(name).catch(() => ({}));
  return {
    topic,
    kafkaConfigs: Object.fromEntries(Object.entries(configs).filter(([key]) => !OWN_MARKS.test(key))),
    tiers: topic.settings.tiered === undefined ? undefined : await tierStatusOf(quire, name),
    partitions: topic.partitionStates.map((state) => ({
      ...state,
      ...(parked.has(state.partition) && { parked: true }),
      earliest: earliest?.get(state.partition) ?? parked.get(state.partition)?.earliest,
      latest: latest?.get(state.partition) ?? parked.get(state.partition)?.latest,
    })),
  };
}

function jsonOf({ topic, partitions, tiers }: Described): object {
  const sizes = tiers?.partitions.map(({ logBytes, tier }) => ({ logBytes, tier }));
  return { ...topic, partitionStates: partitions.map((state) => ({ ...state, ...sizes?.[state.partition] })) };
}

function textOf({ topic, partitions, tiers, kafkaConfigs }: Described): string {
  const missing = missingInTopic(topic);
  const pending = pendingQuorums(topic);
  const moving = partitions.filter(({ target }) => target !== undefined).length;
  return [
    properties([
      ...servedQueueRows(topic.amqpQueue),
      ["topic", topic.name],
      ["id", topic.topicId],
      ["created", new Date(topic.createdMs).toISOString()],
      ...settingRows(topic).flatMap((row) => (row[0] === "quorum" ? quorumRows(topic, row[1]) : [row])),
      ...Object.entries(kafkaConfigs).map(([key, value]) => ["Kafka", `${key}=${value}`] as const),
    ]),
    ...(tiers === undefined ? [] : tierStatusText(tiers)),
    table(
      [
        "PARTITION",
        "LEADER",
        "TERM",
        "REPLICAS",
        "COMPLETE",
        "EARLIEST",
        "LATEST",
        ...(topic.growths ? ["PARENT"] : []),
      ],
      partitions.map(({ partition, leader, parked, term, replicas, target, replicaStates, earliest, latest }) => [
        partition,
        `${leader ?? "none"}${parked ? " (parked)" : ""}`,
        term,
        `${replicas.join(",")}${target === undefined ? "" : ` -> ${target.join(",")}`}`,
        completeText(replicaStates),
        earliest ?? "?",
        latest ?? "?",
        ...(topic.growths ? [parentText(topic, partition)] : []),
      ]),
    ),
    ...(pending === undefined ? [] : [paragraph(pending)]),
    ...unfinishedGrowthText(topic),
    ...(moving > 0
      ? [`${plural(moving, "partition")} ${moving === 1 ? "is" : "are"} moving: quire move list --topic ${topic.name}`]
      : []),
    ...(missing.length > 0 ? [missing.join("\n")] : []),
  ].join("\n\n");
}

function quorumRows(topic: TopicDescription, requested: string): (readonly [string, string])[] {
  const former = formerQuorums(topic);
  if (former === undefined) return [["quorum", requested]];
  return [
    ["quorum", `${requested} (requested)`],
    ["in effect", former],
  ];
}

/** Lists the brokers with a complete replica. */
export function completeText(states: readonly Pick<ReplicaDescription, "nodeId" | "condition">[] | undefined): string {
  if (states === undefined) return "?";
  const complete = states.filter(({ condition }) => condition === "complete").map(({ nodeId }) => nodeId);
  return complete.join(",") || (states.some(({ condition }) => condition === "unknown") ? "?" : "none");
}
