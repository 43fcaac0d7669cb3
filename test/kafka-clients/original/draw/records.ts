/** Producing, fetching and the lookups of offsets, with idempotent producers. */
import { ALL_PACKINGS } from "../../../support/kafka-records.ts";
import { type BatchPlan, type Bytes, type RecordPlan, type Role, role, type Step } from "../step.ts";
import { type Drawer, MISSING, TIMEOUT_MS, TOPIC } from "./drawer.ts";

const KAFKA_DEFAULT_BYTES = 1_048_588;
const DAY_MS = 86_400_000;

export function recordPlans(d: Drawer): RecordPlan[] {
  const { dice } = d;
  return Array.from({ length: dice.of(1, 1, 2, 3) }, () => ({
    key: d.mostly<Bytes>(4, `k${dice.below(3)}`, null, "", 300),
    value: d.mostly<Bytes>(4, `v${dice.below(1_000)}`, null, "", 20_000),
    timestampMs: role("time", 0, dice.below(10)),
    headers: dice.some(5, [["h", "1"] as const, ["h", null] as const, ["", ""] as const, ["größe", 200] as const]),
  }));
}

export function recordSteps(d: Drawer): Step[] {
  const { dice } = d;
  const limitBytes = dice.of(KAFKA_DEFAULT_BYTES, 30_000, 30_000, 1_500_000);
  const configs = {
    "max.message.bytes": limitBytes,
    ...(dice.oneIn(4) && { "message.timestamp.type": "LogAppendTime" }),
    // The lag keeps both brokers from removing anything.
    ...(dice.oneIn(5) && { "cleanup.policy": dice.of("compact", "compact,delete"), "min.compaction.lag.ms": DAY_MS }),
    ...(dice.oneIn(5) && { "compression.type": dice.of("gzip", "snappy", "lz4", "zstd", "uncompressed") }),
  };
  const place = () => ({ topic: d.mostly(30, TOPIC, MISSING, "§ x"), partition: d.mostly(8, 0, 1, 1, 2, -1) });
  const at = ({ topic, partition }: ReturnType<typeof place>) => ({ to: d.leader(topic, partition) });
  const packing = () => d.mostly(2, "none", ...ALL_PACKINGS);
  const produce = (batch: BatchPlan, fields = {}, where = place()): Step =>
    d.produce(batch, { ...where, ...fields }, { ...at(where), client: "p0", min: batch.packing === "zstd" ? 7 : 0 });
  // The size of a batch with the key "k", without its value. The lengths are varints.
  const overheadBytes = limitBytes > KAFKA_DEFAULT_BYTES ? 75 : 73;
  const sized = (): BatchPlan => ({ batch: [{ key: "k", value: dice.around(limitBytes) - overheadBytes }] });
  // Kafka never answers if the records are null.
  const odd = (): BatchPlan =>
    dice.of<BatchPlan>(
      { batch: [] },
      { batch: recordPlans(d), damage: dice.of("checksum", "cut", "count", "twice", "magic", "baseOffset") },
      { batch: recordPlans(d), damage: dice.of("checksum", "cut", "count", "twice"), packing: packing() },
      { batch: recordPlans(d), attributes: dice.of(5, 8, 16, 32) },
      { batch: recordPlans(d), maxTimestampMs: -1, packing: packing() },
      { batch: [{ key: "k", value: "v", timestampMs: dice.of<number | Role>(-1, -2, role("time", 0, DAY_MS)) }] },
    );
  const idempotent = (): Step => {
    const where = place();
    const sequence = role(`p0.sequence${where.partition}`, 0, d.mostly(3, 0, -1, -1, -2, -7, 1));
    const producer = [role("p0.id", -1), role("p0.epoch", 0, d.mostly(10, 0, 1, -1)), sequence] as const;
    return produce({ batch: recordPlans(d).slice(0, d.mostly(4, 1, 2)), packing: packing(), producer }, {}, where);
  };
  const initProducer = (fields = {}): Step =>
    d.step("InitProducerId", { transactionalId: null, transactionTimeoutMs: -1, ...fields }, { client: "p0" });
  const fetch = (): Step => {
    const where = place();
    const fields = { isolationLevel: dice.of(0, 1), ...(dice.oneIn(6) && { maxBytes: dice.of(0, 1) }) };
    return d.fetch(d.mostly(2, 0, 1, 2, 3, 5, 1_000, -1), { ...where, ...fields }, at(where));
  };
  const listOffsets = (): Step => {
    const where = place();
    const timestamp = dice.of<unknown>(
      -1,
      -2,
      -3,
      -4,
      -5,
      0,
      role("time", 0, dice.below(12)),
      role("time", 0, 2 * DAY_MS),
    );
    const min = typeof timestamp === "number" && timestamp < -2 ? 4 - timestamp : 0;
    return d.listOffsets(timestamp, { ...where, isolationLevel: dice.of(0, 1) }, { ...at(where), min });
  };
  const draws = d.many(35, [
    [8, () => produce({ batch: recordPlans(d), packing: packing() }, { acks: d.mostly(4, -1, 1, 1, 0, 2) })],
    [1, () => produce(sized())],
    [3, () => produce(odd())],
    [6, idempotent],
    [
      1,
      () => initProducer(dice.oneIn(2) ? { producerId: role("p0.id", -1), producerEpoch: role("p0.epoch", -1) } : {}),
    ],
    [6, fetch],
    [6, listOffsets],
    [
      2,
      () => {
        const where = place();
        const partitions = [{ partitionIndex: where.partition, offset: dice.of(0, 1, 2, 3, -1, -2, 1_000) }];
        return d.step(
          "DeleteRecords",
          { topics: [{ name: where.topic, partitions }], timeoutMs: TIMEOUT_MS },
          at(where),
        );
      },
    ],
    [
      1,
      () => {
        const where = place();
        const topics = [{ name: where.topic, partitionIndexes: [where.partition] }];
        return d.step("DescribeProducers", { topics }, { to: where });
      },
    ],
    [
      1,
      () => {
        const where = place();
        const topics = [
          { topic: where.topic, partitions: [{ partition: where.partition, leaderEpoch: dice.of(-1, 0) }] },
        ];
        return d.step("OffsetForLeaderEpoch", { replicaId: -1, topics }, at(where));
      },
    ],
  ]);
  return [d.createTopic(configs), initProducer(), ...draws];
}
