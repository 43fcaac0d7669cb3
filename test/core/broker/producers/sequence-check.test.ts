import assert from "node:assert/strict";
import { test } from "node:test";
import { idOfKey, ownedId, WRITER_OWNER } from "../../../../src/base/access/producer-owner.ts";
import { QuireError } from "../../../../src/base/errors.ts";
import { type Offset, offset, replicaSetId } from "../../../../src/base/ids.ts";
import { limits } from "../../../../src/base/limits.ts";
import type { RecordBatchHeader } from "../../../../src/base/records/record-batch.ts";
import type { ModuleServices } from "../../../../src/core/broker/partition/partition-module.ts";
import { PartitionState } from "../../../../src/core/broker/partition/partition-state.ts";
import { ProducerTable } from "../../../../src/core/broker/producers/producer-table.ts";
import { decodeProducersEntry } from "../../../../src/core/broker/producers/producers-entry.ts";
import { type PendingBatch, SequenceCheck } from "../../../../src/core/broker/producers/sequence-check.ts";
import type { Committed, Proposal } from "../../../../src/core/replica/replica-ports.ts";
import { installedModules } from "../../../../src/installed/state.ts";
import { batchOf, headerOf } from "../../../support/batches.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { FakeGroupsView } from "../../../support/fake-groups-view.ts";
import { leadershipOf } from "../../../support/fake-leadership.ts";
import { FakeReplica } from "../../../support/fake-replica.ts";
import { FakeView } from "../../../support/fake-view.ts";
import * as fc from "../../../support/fast-check.ts";
import { refusal } from "../../../support/refusals.ts";
import { wallTime } from "../../../support/wall-time.ts";

const header = (
  producerId: number,
  producerEpoch: number,
  baseSequence: number,
  recordCount = 1,
): RecordBatchHeader => ({
  ...headerOf(batchOf(["x"])),
  producerId,
  producerEpoch,
  baseSequence,
  recordCount,
});

const EXPIRE_MS = 8_000;

/** One partition with its leader. `elect` begins another term with the applied state. */
class Partition {
  state = new PartitionState(installedModules);
  leading: SequenceCheck;
  wallMs = 1_000_000;
  epochs = new Map<number, number>();
  readonly proposed: { readonly proposal: Proposal; readonly done: (outcome: Committed | Error) => void }[] = [];
  readonly #producersMax: number;
  readonly #expireMs: number;
  readonly view = new FakeView(1);
  #end = 0;

  constructor(producersMax = 100, expireMs = EXPIRE_MS) {
    this.#expireMs = expireMs;
    this.#producersMax = producersMax;
    this.leading = this.elect();
  }

  get table(): ProducerTable {
    return this.state.stateOf(ProducerTable);
  }

  elect(): SequenceCheck {
    const { log } = new FakeReplica(replicaSetId(1));
    const propose = (proposal: Proposal, done: (outcome: Committed | Error) => void) =>
      void this.proposed.push({ proposal, done });
    const services: ModuleServices = {
      clock: new FakeClock(),
      time: wallTime({ wallMs: () => this.wallMs }),
      view: this.view,
      groups: new FakeGroupsView(),
      producerEpoch: (id) => this.epochs.get(id),
      settings: { producers: { expireMs: this.#expireMs, perPartitionMax: this.#producersMax } },
    };
    this.leading = new SequenceCheck(
      { name: "t/0", leadership: leadershipOf(propose), replica: { log, machine: this.state }, states: this.state },
      services,
    );
    return this.leading;
  }

  begin(batch: RecordBatchHeader): PendingBatch {
    assert.equal(this.leading.admit(batch).kind, "next");
    const pending = this.leading.begin(batch);
    pending.mayBeFollowed = true;
    return pending;
  }

  /** Commits and applies the batch, and returns its offset. */
  commit(batch: RecordBatchHeader, pending: PendingBatch): Offset {
    const baseOffset = offset(this.#end);
    this.#end += batch.recordCount;
    this.table.addBatch(batch, baseOffset);
    this.leading.settle(pending, { baseOffset } as Committed);
    return baseOffset;
  }

  write(batch: RecordBatchHeader): Offset {
    return this.commit(batch, this.begin(batch));
  }

  /** Applies the `producers` entries proposed so far, and returns the ids of forgotten producers. */
  applyEntries(): number[] {
    return this.proposed.splice(0).flatMap(({ proposal, done }) => {
      const entry = decodeProducersEntry(proposal.body);
      this.table.advanceTime(entry);
      done({} as Committed);
      return [...entry.forgotten];
    });
  }
}

test("the next sequence is admitted, a retry gets the offset of the original, and a gap or an older epoch is refused", async () => {
  const partition = new Partition();
  partition.write(header(7, 0, 0, 3));
  const at = partition.write(header(7, 0, 3, 2));
  assert.deepEqual(partition.leading.admit(header(7, 0, 3, 2)), {
    kind: "written",
    original: { baseSequence: 3, recordCount: 2, baseOffset: at },
  });
  const gap = await refusal("OUT_OF_ORDER_SEQUENCE", () => partition.leading.admit(header(7, 0, 6)));
  assert.equal(gap.details["nextSequence"], 5);
  await refusal("OUT_OF_ORDER_SEQUENCE", () => partition.leading.admit(header(7, 1, 5)));
  partition.write(header(7, 1, 0));
  const fenced = await refusal("PRODUCER_FENCED", () => partition.leading.admit(header(7, 0, 5)));
  assert.equal(fenced.details["currentEpoch"], 1);
  await refusal("OUT_OF_ORDER_SEQUENCE", () => partition.leading.admit(header(8, 0, 1)));
});

test("a retry of a batch that is not committed yet gets the outcome of the original", () => {
  const partition = new Partition();
  const batch = header(7, 0, 0);
  const pending = partition.begin(batch);
  const retry = partition.leading.admit(batch);
  assert.ok(retry.kind === "pending");
  const outcomes: (Committed | Error)[] = [];
  retry.original.followers.push((outcome) => outcomes.push(outcome));
  partition.begin(header(7, 0, 1));
  const at = partition.commit(batch, pending);
  assert.deepEqual(outcomes, [{ baseOffset: at }]);
});

test("a failed proposal frees its sequence, and a proposed batch of a new epoch fences the old epoch at once", async () => {
  const partition = new Partition();
  const refused = partition.begin(header(7, 0, 0));
  partition.leading.settle(refused, new QuireError("NOT_LEADER", "no"));
  await refusal("OUT_OF_ORDER_SEQUENCE", () => partition.leading.admit(header(7, 0, 1)));
  partition.begin(header(7, 0, 0));
  partition.begin(header(7, 1, 0));
  await refusal("PRODUCER_FENCED", () => partition.leading.admit(header(7, 0, 1)));
});

test("no batch is admitted after one that has no place in the log yet", async () => {
  const partition = new Partition();
  partition.begin(header(7, 0, 0)).mayBeFollowed = false;
  await refusal("NOT_READY", () => partition.leading.admit(header(7, 0, 1)));
});

test("an earlier instance of a named producer is fenced by the metadata where the new one has not written yet", async () => {
  const partition = new Partition();
  partition.write(header(7, 0, 0));
  partition.epochs.set(7, 8_192);
  await refusal("PRODUCER_FENCED", () => partition.leading.admit(header(7, 0, 1)));
  partition.write(header(7, 8_193, 0));
});

test("a retry of a forgotten batch is refused as a duplicate, and so is another batch with remembered sequences", async () => {
  const partition = new Partition();
  for (let sequence = 0; sequence < 20; sequence += 2) partition.write(header(7, 0, sequence, 2));
  const oldest = 20 - 2 * limits.producerBatchesKept;
  assert.equal(partition.leading.admit(header(7, 0, oldest, 2)).kind, "written");
  await refusal("DUPLICATE_SEQUENCE", () => partition.leading.admit(header(7, 0, oldest - 2, 2)));
  await refusal("INVALID_FIELD", () => partition.leading.admit(header(7, 0, oldest, 1)));
  await refusal("INVALID_FIELD", () => partition.leading.admit(header(7, 0, oldest + 1, 2)));
});

test("an idle producer is forgotten when it expires, not earlier, and never with a pending batch", () => {
  const partition = new Partition();
  const tell = (ms: number): number[] => {
    partition.wallMs += ms;
    partition.leading.tick();
    return partition.applyEntries();
  };
  for (const id of [1, 2, 3]) partition.write(header(id, 0, 0));
  assert.deepEqual(tell(1_000), []);
  partition.write(header(2, 0, 1));
  partition.begin(header(3, 0, 1));
  assert.deepEqual(tell(7_999), []);
  assert.deepEqual(tell(1), [1]);
  assert.deepEqual([partition.table.get(1), partition.table.get(2)?.batches.length], [undefined, 2]);
  assert.deepEqual(tell(8_000), [2]);
  partition.wallMs += EXPIRE_MS;
  partition.leading.tick();
  assert.deepEqual(partition.proposed, [], "an idle partition proposes nothing");
});

test("a full partition forgets the producer that was idle for the longest time when a new one writes, and proposes that once", () => {
  const partition = new Partition(3);
  for (const id of [1, 2, 3]) partition.write(header(id, 0, 0));
  partition.write(header(1, 0, 1));
  const pending = partition.begin(header(4, 0, 0));
  partition.begin(header(1, 0, 2));
  assert.deepEqual(partition.applyEntries(), [2]);
  partition.commit(header(4, 0, 0), pending);
  assert.equal(partition.table.size, 3);
});

test("a full partition forgets a producer of the user who has the most, even if that of another user is older", () => {
  const partition = new Partition(4);
  for (const id of [ownedId(1, "ada"), ...[2, 3, 4].map((number) => ownedId(number, "eve"))])
    partition.write(header(id, 0, 0));
  partition.begin(header(ownedId(5, "eve"), 0, 0));
  assert.deepEqual(partition.applyEntries(), [ownedId(2, "eve")]);
});

test("the partitions of a large topic keep few idempotency keys each, and keys leave after an hour", (context) => {
  const partition = new Partition(10_000, 7 * 86_400_000);
  context.mock.method(partition.view, "topic", (name: string) => name === "t" && { partitions: 1_000 });
  const sizesAfter = (ms: number): number[] => {
    partition.wallMs += ms;
    partition.leading.tick();
    partition.applyEntries();
    return [partition.table.keys, partition.table.size];
  };
  partition.write(header(1, 0, 0));
  for (let number = 0; number < 300; number++) {
    partition.write(header(idOfKey(number), 0, 0));
    partition.applyEntries();
  }
  const restored = new ProducerTable();
  restored.decode(partition.table.encode());

  assert.deepEqual([restored.keys, partition.table.get(idOfKey(200)) === undefined], [100, false]);
  assert.deepEqual(sizesAfter(3_599_999), [100, 101]);
  assert.deepEqual(sizesAfter(3_600_000), [0, 1]);
});

test("a full partition still recognises the repeated first batch of a broker's writer", () => {
  const partition = new Partition(4);
  const batch = header(ownedId(1, WRITER_OWNER), 0, 0);
  partition.write(batch);
  for (let user = 2; user < 12; user++) {
    partition.write(header(ownedId(user, `user ${user}`), 0, 0));
    partition.applyEntries();
  }
  assert.deepEqual([partition.leading.admit(batch).kind, partition.table.size], ["written", 4]);
});

test("the former ids of the brokers' writers do not displace the producers of users", () => {
  const partition = new Partition(20);
  partition.write(header(ownedId(1, "ada"), 0, 0));
  for (let number = 2; number < 50; number++) {
    partition.write(header(ownedId(number, WRITER_OWNER), 0, 0));
    partition.applyEntries();
  }
  assert.deepEqual([partition.table.get(ownedId(1, "ada"))?.epoch, partition.table.size], [0, 20]);
});

interface Step {
  readonly kind: "send" | "retry" | "old" | "gap" | "epoch" | "commit" | "failover" | "snapshot";
  readonly producer: number;
  readonly count: number;
}

const step: fc.Arbitrary<Step> = fc.record({
  kind: fc.constantFrom(
    "send",
    "send",
    "send",
    "retry",
    "old",
    "gap",
    "epoch",
    "commit",
    "commit",
    "failover",
    "snapshot",
  ),
  producer: fc.integer({ min: 1, max: 3 }),
  count: fc.integer({ min: 1, max: 4 }),
});

/** The batches that each producer has sent, and those that are in the log according to a simple model. */
class Model {
  readonly partition = new Partition();
  readonly #producers = new Map<number, { epoch: number; next: number; sent: RecordBatchHeader[] }>();
  readonly #pending: { readonly batch: RecordBatchHeader; readonly pending: PendingBatch }[] = [];
  /** Every entry ever committed, by producer, epoch and sequence. */
  readonly #log = new Map<string, Offset>();

  run({ kind, producer, count }: Step): void {
    const state = this.#producers.getOrInsertComputed(producer, () => ({ epoch: 0, next: 0, sent: [] }));
    if (kind === "commit") this.#commit(count);
    else if (kind === "failover") this.#failover();
    else if (kind === "snapshot") this.#snapshot();
    else if (kind === "epoch") Object.assign(state, { epoch: state.epoch + 1, next: 0, sent: [] });
    else if (kind === "send") {
      const batch = header(producer, state.epoch, state.next, count);
      if (this.#offer(batch) !== "next") return;
      state.next += count;
      state.sent.push(batch);
    } else if (kind === "retry") this.#retry(state.sent.at(-count));
    else if (kind === "gap")
      assert.equal(this.#offer(header(producer, state.epoch, state.next + count)), "OUT_OF_ORDER_SEQUENCE");
    else if (state.epoch > 0 && state.next > 0)
      assert.equal(this.#offer(header(producer, state.epoch - 1, 0)), "PRODUCER_FENCED");
  }

  #offer(batch: RecordBatchHeader): string {
    try {
      const { kind } = this.partition.leading.admit(batch);
      if (kind === "next") this.#pending.push({ batch, pending: this.partition.begin(batch) });
      return kind;
    } catch (error) {
      assert.ok(error instanceof QuireError);
      return error.reason;
    }
  }

  /** The batch is one of the last four of this epoch. It is committed, pending, or was lost with a leader. */
  #retry(batch: RecordBatchHeader | undefined): void {
    if (batch === undefined) return;
    const there = this.#log.get(keyOf(batch));
    const isPending = this.#pending.some((other) => keyOf(other.batch) === keyOf(batch));
    if (there === undefined && !isPending) {
      assert.notEqual(this.#offer(batch), "written");
      return;
    }
    const admission = this.partition.leading.admit(batch);
    assert.equal(admission.kind, there === undefined ? "pending" : "written");
    if (admission.kind === "written") assert.equal(admission.original.baseOffset, there);
  }

  #commit(count: number): void {
    for (const { batch, pending } of this.#pending.splice(0, count)) {
      const at = this.partition.commit(batch, pending);
      assert.ok(!this.#log.has(keyOf(batch)), "one entry per producer, epoch and sequence");
      this.#log.set(keyOf(batch), at);
    }
  }

  /** All pending batches are lost. Producers continue after their last batch in the log. */
  #failover(): void {
    this.#pending.length = 0;
    this.partition.elect();
    for (const [, state] of this.#producers) {
      const kept = state.sent.filter((batch) => this.#log.has(keyOf(batch)));
      state.sent = kept;
      state.next = kept.reduce((sum, { recordCount }) => sum + recordCount, 0);
    }
  }

  #snapshot(): void {
    const copy = new PartitionState(installedModules);
    copy.restore(this.partition.state.snapshot());
    assert.deepEqual([...copy.stateOf(ProducerTable).entries()], [...this.partition.table.entries()]);
    this.partition.state = copy;
    this.#failover();
  }
}

const keyOf = ({ producerId, producerEpoch, baseSequence }: RecordBatchHeader): string =>
  `${producerId}/${producerEpoch}/${baseSequence}`;

test("property: each sequence is written once and found by its retries, through gaps, epochs, failovers and snapshots", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
      const model = new Model();
      for (const each of steps) model.run(each);
    }),
    { numRuns: 500 },
  );
});
