import type { Dice } from "../../../support/finder/dice.ts";
import { type BatchPlan, OWN_LENGTH, type Step, type Target, type VersionOf } from "../step.ts";

/** The topic of most steps. It has two partitions. */
export const TOPIC = "§t";
export const MISSING = "§missing";
export const GROUP = "§g";
export const TIMEOUT_MS = 30_000;

/** Returns a name of this sequence with exactly that length. */
export const nameOfLength = (length: number): string => "§".padEnd(length - OWN_LENGTH + 1, "x");

export type Draws = readonly (readonly [weight: number, draw: () => Step | Step[]])[];

type Extras = Partial<Step> & { readonly min?: number; readonly max?: number };

/** The parts from which all styles build their steps. */
export class Drawer {
  readonly dice: Dice;
  readonly versionOf: VersionOf;

  constructor(dice: Dice, versionOf: VersionOf) {
    this.dice = dice;
    this.versionOf = versionOf;
  }

  /** Without a target, any broker is asked. */
  step(api: string, request: object, { min, max, ...extras }: Extras = {}): Step {
    return { api, version: this.versionOf(api, min, max), to: { broker: this.dice.of(1, 2, 3) }, request, ...extras };
  }

  /** Returns the usual value, and once in `n` times one of the others. */
  mostly<T>(n: number, usual: T, ...others: readonly T[]): T {
    return this.dice.oneIn(n) ? (this.dice.pick(others) as T) : usual;
  }

  many(count: number, draws: Draws): Step[] {
    return Array.from({ length: count }, () => this.dice.weighted(draws)()).flat();
  }

  /** Sometimes chooses a follower. */
  leader(topic: string, partition: number, otherOneIn = 15): Target {
    return { topic, partition, ...(this.dice.oneIn(otherOneIn) && { other: true }) };
  }

  coordinator(key: string, keyType = 0, otherOneIn = 25): Target {
    return { key, keyType, ...(this.dice.oneIn(otherOneIn) && { other: true }) };
  }

  createTopic(configs: Readonly<Record<string, unknown>> = {}, name = TOPIC, numPartitions = 2): Step {
    const listed = Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) }));
    const topics = [{ name, numPartitions, replicationFactor: 3, configs: listed }];
    return this.step("CreateTopics", { topics, timeoutMs: TIMEOUT_MS });
  }

  produce(records: BatchPlan, { topic = TOPIC, partition = 0, ...fields } = {}, extras: Extras = {}): Step {
    const topicData = [{ name: topic, partitionData: [{ index: partition, records }] }];
    const request = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData, ...fields };
    return this.step("Produce", request, { to: { topic, partition }, ...extras });
  }

  listOffsets(
    timestamp: unknown,
    { topic = TOPIC, partition = 0, isolationLevel = 0 } = {},
    extras: Extras = {},
  ): Step {
    const topics = [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }];
    const request = { replicaId: -1, isolationLevel, topics };
    return this.step("ListOffsets", request, { to: { topic, partition }, ...extras });
  }

  fetch(fetchOffset: number, { topic = TOPIC, partition = 0, ...fields } = {}, extras: Extras = {}): Step {
    const partitions = [{ partition, fetchOffset, partitionMaxBytes: 7_000_000 }];
    const topicId = { role: `${topic}.id`, or: UNKNOWN_ID };
    const request = { maxBytes: 7_000_000, topics: [{ topic, topicId, partitions }], ...fields };
    return this.step("Fetch", request, { to: { topic, partition }, ...extras });
  }
}

export const UNKNOWN_ID = "00000000-0000-4000-8000-000000000bad";
