/**
 * Random schedules of consumers, lost answers, expired sessions and changing topics. A failure prints its seed and the
 * shortest schedule.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AWAY,
  LEAVE,
  type Profile,
} from "../../../../../../src/protocols/kafka/state/groups/consumer/consumer-group.ts";
import {
  difference,
  intersection,
  isEmpty,
  isSameSet,
  overlap,
  type PartitionSet,
  partitionSet,
  union,
} from "../../../../../../src/protocols/kafka/state/groups/consumer/partition-set.ts";
import * as fc from "../../../../../support/fast-check.ts";
import { TestGroup } from "./test-group.ts";

const TOPICS = ["ta", "tb", "u"];

/** Behaves like the real clients: it sends only changed fields, and all fields after a missed answer. */
class Consumer {
  readonly #group: TestGroup;
  readonly #name: string;
  #starts = 0;
  #epoch = 0;
  #told: PartitionSet = {};
  #hasNews = false;
  #sendsAll = true;
  profile: Partial<Profile>;
  isRunning = false;
  owned: PartitionSet = {};

  constructor(group: TestGroup, number: number, assignor: Profile["assignor"]) {
    this.#group = group;
    this.#name = `c${number}`;
    this.profile = {
      topics: TOPICS,
      pattern: "",
      assignor,
      rebalanceTimeoutMs: 1,
      instanceId: number < 2 ? this.#name : "",
    };
  }

  get memberId(): string {
    return `${this.#name}-${this.#starts}`;
  }

  beat(isAnswerLost = false): void {
    this.isRunning = true;
    const sendsAll = this.#sendsAll || this.#epoch === 0;
    const outcome = this.#group.send(this.memberId, this.#epoch, {
      ...(sendsAll && this.profile),
      owned: sendsAll || this.#hasNews ? this.owned : undefined,
    });
    this.#hasNews = false;
    this.#sendsAll = isAnswerLost;
    if ("refusal" in outcome) assert.fail(outcome.message);
    if (isAnswerLost) return;
    this.#epoch = outcome.epoch;
    if (outcome.assigned === undefined || isSameSet(outcome.assigned, this.#told)) return;
    this.#told = outcome.assigned;
    // The worst case: new partitions are read at once, and revoked ones until `release`.
    this.owned = union([this.owned, this.#told]);
    this.#hasNews = true;
  }

  release(): void {
    this.#hasNews ||= !isEmpty(difference(this.owned, this.#told));
    this.owned = intersection(this.owned, this.#told);
  }

  subscribe(topics: readonly string[], pattern: string): void {
    this.profile = { ...this.profile, topics, pattern };
    this.#sendsAll = true;
  }

  /** Gives up all partitions, and joins again with the next heartbeat. */
  forget(): void {
    this.#epoch = 0;
    this.owned = {};
    this.#told = {};
  }

  stop(how: "close" | "crash"): void {
    if (!this.isRunning) return;
    if (how === "crash") this.#group.remove(this.memberId);
    else this.#group.beat(this.memberId, this.profile.instanceId === "" ? LEAVE : AWAY);
    this.forget();
    this.isRunning = false;
    this.#starts += 1;
  }
}

const kinds = [
  "beat",
  "beat",
  "beat",
  "beat",
  "lose",
  "release",
  "release",
  "forget",
  "close",
  "crash",
  "subscribe",
  "grow",
  "delete",
  "restart",
] as const;
const step = fc.record({
  kind: fc.constantFrom(...kinds),
  who: fc.nat(4),
  topics: fc.subarray(TOPICS),
  pattern: fc.constantFrom("", "t"),
  size: fc.integer({ min: 1, max: 7 }),
});
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

function perform(group: TestGroup, consumer: Consumer, { kind, topics, pattern, size }: Step, at: number): void {
  const [topic = "ta"] = topics;
  if (kind === "beat" || kind === "lose") consumer.beat(kind === "lose");
  else if (kind === "close" || kind === "crash") consumer.stop(kind);
  else if (kind === "release" || kind === "forget") consumer[kind]();
  else if (kind === "subscribe") consumer.subscribe(topics, pattern);
  else if (kind === "grow") group.setTopic(topic, size, group.topics.get(topic)?.topicId ?? `${topic}-${at}`);
  else if (kind === "delete") group.topics.delete(topic);
  else group.restart();
}

function assertOneOwner(consumers: readonly Consumer[]): void {
  for (const [at, a] of consumers.entries())
    for (const b of consumers.slice(0, at)) assert.ok(!overlap(a.owned, b.owned), `${a.memberId} and ${b.memberId}`);
}

function subscribedPartitions({ topics }: TestGroup, { profile }: Consumer): PartitionSet {
  const subscribed = [...topics.values()].filter(
    ({ name }) => profile.topics?.includes(name) || (profile.pattern !== "" && name.startsWith("t")),
  );
  return partitionSet(
    subscribed.map(({ topicId, assignments }) => [topicId, assignments.map(({ partition }) => partition)]),
  );
}

function assertConverges(group: TestGroup, consumers: readonly Consumer[]): void {
  const running = consumers.filter(({ isRunning }) => isRunning);
  for (const memberId of group.state.members.keys())
    if (!running.some((consumer) => consumer.memberId === memberId)) group.remove(memberId);
  for (let round = 0; round < 5; round++) {
    for (const consumer of running) {
      consumer.beat();
      assertOneOwner(consumers);
      consumer.release();
    }
  }
  const settled = group.state;
  for (const consumer of running) consumer.beat();
  assert.equal(group.state, settled);
  for (const consumer of running)
    assert.deepEqual(difference(consumer.owned, subscribedPartitions(group, consumer)), {});
  assert.deepEqual(
    union(running.map(({ owned }) => owned)),
    union(running.map((consumer) => subscribedPartitions(group, consumer))),
  );
  for (const { holding } of settled.members.values()) assert.equal(holding.epoch, settled.epoch);
}

for (const assignor of ["uniform", "range"] as const) {
  test(`with ${assignor}, no partition ever has two owners, and every subscribed partition ends with one`, async () => {
    const property = fc.property(fc.array(step, { maxLength: 120, size: "max" }), (steps) => {
      const group = new TestGroup().setTopic("ta", 5).setTopic("u", 3);
      const consumers = Array.from({ length: 5 }, (_, number) => new Consumer(group, number, assignor));
      for (const [at, one] of steps.entries()) {
        perform(group, consumers[one.who] as Consumer, one, at);
        assertOneOwner(consumers);
      }
      assertConverges(group, consumers);
    });
    await fc.assert(property, { numRuns: 100, seed: 848 });
  });
}
