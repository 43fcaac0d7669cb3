import type { Feature, FeatureContext } from "../../../simulation/run/mix/feature.ts";
import type { TopicPlan } from "../../../simulation/run/plan.ts";
import { ignoreRefusal } from "../../../simulation/run/queues/sim-worker.ts";
import type { Cast, Life, Stage } from "../../../simulation/run/stage/stage.ts";
import { CLIENTS } from "./group-consumer.ts";
import { historyOf } from "./kafka-history.ts";
import {
  type AssignedPlan,
  assignedReader,
  consoleConsumer,
  EFFECTS,
  type GroupPlan,
  group,
  groupAtLatest,
  processors,
} from "./kafka-readers.ts";
import { type ProducerOptions, produce, transact } from "./kafka-writers.ts";
import { SESSION_MS } from "./memberships.ts";
import { shareGroup } from "./share-consumer.ts";
import { INTERNAL_REQUESTS, withInternalListener } from "./sim-kafka.ts";

const RACK = "kafka rack";
const RECOMPRESSIONS = "changes of compression.type";
const PROTOCOLS = ["eager", "cooperative", "new"] as const;

/** Kafka has many features, so each is a little rarer than usual. */
const kafkaFeature = ({ cast, ...feature }: Feature): Feature => ({
  listeners: ["kafka"],
  flags: { "kafka-session-timeout-ms": String(SESSION_MS) },
  ...feature,
  cast: (stage, context) => ({ ...cast?.(stage, context), check: () => historyOf(stage).check(stage.stored) }),
});

const idOf = (name: string): string => name.replaceAll(" ", "-");
const rackOf = ({ has }: FeatureContext): string | undefined => (has(RACK) ? "rack-1" : undefined);

function producer(name: string, options: Omit<ProducerOptions, "figure">, ...rare: string[]): Feature {
  const figure = `batches of the ${name}`;
  const cast = (): Cast => ({
    writers: { [idOf(name)]: { withoutQuire: (life) => produce(life, { ...options, figure }) } },
  });
  return kafkaFeature({ name, writes: true, paths: [figure, ...rare], cast });
}

/** The other codecs are native code, whose threads the simulation cannot schedule. */
async function changeCompression(life: Life): Promise<void> {
  for (; life.isOn(); await life.pause(life.random.between(500, 5_000))) {
    const configs = { "compression.type": life.random.pick(["uncompressed", "gzip", "producer"]) };
    const calls = await life.quire.backupCalls();
    const hasChanged = await calls.setKafkaConfigs(life.stage.topic, configs).then(() => true, ignoreRefusal);
    if (hasChanged) life.stage.count(RECOMPRESSIONS);
  }
}

const withRecompression = (feature: Feature): Feature => ({
  ...feature,
  cast(stage, context) {
    const cast = feature.cast?.(stage, context);
    return { ...cast, writers: { ...cast?.writers, "kafka-recompression": changeCompression } };
  },
});

/** What `fixed` leaves open is drawn. KafkaJS has only the eager protocol. */
function groupFeature(
  name: string,
  castOf: (stage: Stage, plan: GroupPlan) => Cast,
  fixed: Partial<GroupPlan>,
  ...rare: string[]
): Feature {
  const figure = `records of the ${name}`;
  const cast = (stage: Stage, context: FeatureContext): Cast => {
    const { random } = context;
    const protocol = fixed.protocol ?? random.pick(PROTOCOLS) ?? "eager";
    const habits =
      protocol === "eager" && random.oneIn(2) ? CLIENTS.kafkajs : random.oneIn(2) ? CLIENTS.java : CLIENTS.librdkafka;
    const drawn = { protocol, autoCommit: random.oneIn(2), delayMs: random.oneIn(2) ? 0 : random.between(0, 12_000) };
    return castOf(stage, { ...habits, ...drawn, groupId: idOf(name), figure, rack: rackOf(context), ...fixed });
  };
  return kafkaFeature({ name, paths: [figure, ...rare], cast });
}

function reader(
  name: string,
  isCommitted: boolean,
  starts: readonly AssignedPlan["start"][],
  ...rare: string[]
): Feature {
  const figure = `records of the ${name}`;
  const cast = (stage: Stage, context: FeatureContext): Cast => {
    const start = context.random.pick(starts) ?? "earliest";
    return assignedReader(stage, {
      name: idOf(name),
      figure,
      start,
      isCommitted,
      readAhead: "one fetch",
      rack: rackOf(context),
    });
  };
  return kafkaFeature({ name, paths: [figure, ...rare], cast });
}

/** What Kafka adds to a mixed run. */
export const kafkaFeatures: readonly Feature[] = [
  producer(
    "kafka producer",
    { isIdempotent: true },
    "Kafka batches in flight together",
    "repeated Kafka batches",
    "epochs that a Kafka producer has raised",
  ),
  producer("kafka plain producer", { isIdempotent: false }),
  withRecompression(producer("kafka compression", { isIdempotent: true, packing: "gzip" }, RECOMPRESSIONS)),
  kafkaFeature({
    name: "kafka transactions",
    writes: true,
    paths: [
      "committed Kafka transactions",
      "aborted Kafka transactions",
      "fenced Kafka transactions",
      "expired Kafka transactions",
      "new epochs after Kafka transactions",
      "late copies of Kafka requests",
    ],
    cast: () => ({ writers: { "kafka-tx": { withoutQuire: transact } } }),
  }),
  groupFeature(
    "kafka eager group",
    group,
    { protocol: "eager", autoCommit: true },
    "Kafka members that lost their partitions",
  ),
  groupFeature(
    "kafka cooperative group",
    group,
    { protocol: "cooperative", autoCommit: true },
    "cooperative handovers in Kafka groups",
  ),
  groupFeature("kafka new group", group, { protocol: "new", autoCommit: true }, "handovers in new Kafka groups"),
  groupFeature("kafka group without commits", group, { autoCommit: false }),
  groupFeature("kafka console consumer", consoleConsumer, { autoCommit: false }),
  groupFeature("kafka group at latest", groupAtLatest, {}),
  {
    ...groupFeature("kafka processors", processors, { ...CLIENTS.java, autoCommit: false }),
    plan: (plan) => ({
      ...plan,
      topics: [...plan.topics, { ...(plan.topics[0] as TopicPlan), name: EFFECTS, partitions: 1 }],
    }),
  },
  kafkaFeature({
    name: "kafka share group",
    paths: ["records of Kafka share groups", "redeliveries in share groups"],
    cast: shareGroup,
  }),
  reader("kafka reader", true, ["earliest", "time"], "Kafka searches by time", "Kafka fetches of a gap"),
  reader("kafka uncommitted reader", false, ["earliest", "latest"]),
  kafkaFeature({
    name: "kafka listeners",
    needs: ["kafka producer"],
    listeners: ["kafka", "internal"],
    paths: [INTERNAL_REQUESTS],
    cast(stage) {
      withInternalListener.add(stage);
      return {};
    },
  }),
  kafkaFeature({
    name: RACK,
    needs: ["kafka reader"],
    paths: ["Kafka fetches from followers"],
    plan: (plan) => ({ ...plan, racks: Math.max(2, plan.racks) }),
  }),
];
