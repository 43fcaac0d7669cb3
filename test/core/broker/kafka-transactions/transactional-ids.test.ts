import assert from "node:assert/strict";
import { test } from "node:test";
import { ownedId } from "../../../../src/base/access/producer-owner.ts";
import { transactionLimits } from "../../../../src/base/limits.ts";
import { encodeSteps } from "../../../../src/core/broker/formats/steps-codec.ts";
import type { IdResult, IdStep, KafkaInstance } from "../../../../src/core/broker/kafka-transactions/id-steps.ts";
import {
  PRODUCER_EPOCH_MAX,
  TransactionalIds,
} from "../../../../src/core/broker/kafka-transactions/transactional-ids.ts";

const instance = (producerId: number, producerEpoch: number): KafkaInstance => ({ producerId, producerEpoch });
const init = (spareId: number, replaces?: KafkaInstance, transactionalId = "id"): IdStep => ({
  kind: "init",
  transactionalId,
  timeoutMs: 1,
  spareId,
  replaces,
});
const add = (by: KafkaInstance, participants = [1]): IdStep => ({
  kind: "add",
  transactionalId: "id",
  ...by,
  participants,
});
const end = (by: KafkaInstance, commit: boolean, epochMax = 100): IdStep => ({
  kind: "end",
  transactionalId: "id",
  ...by,
  commit,
  epochMax,
});
const started = (producerId: number, producerEpoch: number): IdResult => ({
  producerId,
  producerEpoch,
  hasDecided: false,
});

function apply(ids: TransactionalIds, steps: readonly IdStep[], acceptedTimeMs = 1_000): readonly IdResult[] {
  ids.apply({ body: encodeSteps(steps.map((step) => JSON.stringify(step))), acceptedTimeMs });
  return ids.results;
}

test("a retried request for the next epoch gets the same epoch, unless another instance has started since", () => {
  const results = apply(new TransactionalIds(), [
    init(6),
    init(12, instance(6, 0)),
    init(18, instance(6, 0)),
    init(24),
    init(30, instance(6, 0)),
    init(36, instance(6, 1)),
  ]);
  assert.deepEqual(results, [started(6, 0), started(6, 1), started(6, 1), started(6, 2), "fenced", "fenced"]);
});

test("a retried end succeeds before and after the markers, and the opposite one is refused", () => {
  const ids = new TransactionalIds();
  const by = instance(6, 0);
  assert.deepEqual(apply(ids, [init(6), end(by, true), end(by, false)]).slice(1), ["contradicts", "done"]);
  assert.deepEqual(apply(ids, [add(by), end(by, true), end(by, true), end(by, false), add(by)]), [
    "done",
    "decides",
    "done",
    "contradicts",
    "busy",
  ]);
  assert.deepEqual(apply(ids, [{ kind: "complete", producerId: 6, epoch: 0 }, end(by, true), end(by, false)]), [
    "done",
    "done",
    "contradicts",
  ]);
  // The last step has waited in the coordinator since the first transaction.
  assert.deepEqual(apply(ids, [add(by), end(by, true, 0)]), ["done", "contradicts"]);
});

test("after the last epoch an id gets a new producer id, and the commit under the old one is still known", () => {
  const ids = new TransactionalIds();
  const last = instance(6, PRODUCER_EPOCH_MAX);
  apply(ids, [...Array.from({ length: PRODUCER_EPOCH_MAX + 1 }, () => init(6)), add(last), end(last, true)]);
  assert.deepEqual(apply(ids, [init(12, last), init(18, last), add(last)]), [
    started(12, 0),
    started(12, 0),
    "unknown",
  ]);
  const restored = new TransactionalIds();
  restored.decode(ids.encode());
  assert.equal(restored.transaction({ producerId: 6, epoch: 0 })?.isCommitted, true);
  for (const each of [ids, restored])
    apply(each, [{ kind: "complete", producerId: 6, epoch: 0 }, add(instance(12, 0))]);
  assert.deepEqual(restored.encode(), ids.encode());
  assert.equal(ids.ofProducer(6), undefined);
});

test("no transaction gets a name that was aborted before it began", () => {
  const ids = new TransactionalIds();
  apply(ids, [init(6), { kind: "abort", producerId: 6, epoch: 4 }, add(instance(6, 0))]);
  assert.equal(ids.ofProducer(6)?.transaction?.epoch, 5);
});

test("a full coordinator refuses a new id until the oldest one has been idle for an hour, and a transaction has a limit of partitions", () => {
  const ids = new TransactionalIds();
  const { producersPerCoordinator, producerIdleMs, participants } = transactionLimits;
  apply(ids, [
    init(6),
    ...Array.from({ length: producersPerCoordinator - 1 }, (_, n) => init(12 + 6 * n, undefined, `other-${n}`)),
  ]);
  const tooMany = Array.from({ length: participants + 1 }, (_, n) => n);
  assert.deepEqual(apply(ids, [init(1, undefined, "new"), add(instance(6, 0), tooMany)]), ["full", "full"]);
  assert.deepEqual(apply(ids, [init(1, undefined, "new"), add(instance(6, 0))], 1_000 + producerIdleMs), [
    started(1, 0),
    "unknown",
  ]);
});

const fairInit = (owner: string, spareId: number, transactionalId = "id", replaces?: KafkaInstance): IdStep =>
  ({ ...init(spareId, replaces, transactionalId), owner, isFair: true }) as IdStep;

test("a user who fills a coordinator neither locks out other users nor displaces their idle ids, also after a snapshot", () => {
  const filled = new TransactionalIds();
  const { producersPerCoordinator, producerIdleMs } = transactionLimits;
  apply(filled, [
    fairInit("ada", 6),
    ...Array.from({ length: producersPerCoordinator - 1 }, (_, n) => fairInit("eve", 12 + 6 * n, `eve-${n}`)),
  ]);
  const ids = new TransactionalIds();
  ids.decode(filled.encode());
  assert.deepEqual(apply(ids, [fairInit("eve", 1, "more"), fairInit("bob", 2, "bob")]), ["full", started(2, 0)]);
  assert.deepEqual(apply(ids, [fairInit("eve", 1, "more"), add(instance(6, 0))], 1_000 + producerIdleMs), [
    started(1, 0),
    "done",
  ]);
});

test("the next instance replaces a producer id without an owner, and a running producer keeps it", () => {
  const [first, second] = [ownedId(12, "id"), ownedId(18, "id")];
  const steps = [
    init(6),
    fairInit("ada", first, "id", instance(6, 0)),
    fairInit("ada", first),
    add(instance(6, 1)),
    fairInit("ada", second),
  ];
  assert.deepEqual(apply(new TransactionalIds(), steps), [
    started(6, 0),
    started(6, 1),
    started(first, 0),
    "unknown",
    started(first, 1),
  ]);
});

const endEpoch = (by: KafkaInstance, commit: boolean, spareId?: number): IdStep => ({
  kind: "end-epoch",
  transactionalId: "id",
  ...by,
  commit,
  spareId,
});
const decided = (producerId: number, producerEpoch: number): IdResult => ({
  producerId,
  producerEpoch,
  hasDecided: true,
});
const complete = (producerId: number, epoch: number): IdStep => ({ kind: "complete", producerId, epoch });

test("an end with a new epoch can be retried until the next transaction begins, and never ends that one", () => {
  const ids = new TransactionalIds();
  const [first, second] = [instance(6, 0), instance(6, 1)];
  assert.deepEqual(apply(ids, [init(6), add(first), endEpoch(first, true), add(first)]).slice(2), [
    decided(6, 1),
    "fenced",
  ]);
  ids.decode(ids.encode());
  assert.deepEqual(apply(ids, [endEpoch(first, true), endEpoch(first, false), endEpoch(second, true)]), [
    started(6, 1),
    "contradicts",
    "contradicts",
  ]);
  apply(ids, [complete(6, 0), add(second)]);
  assert.deepEqual(apply(ids, [endEpoch(first, true), endEpoch(first, false), end(first, true)]), [
    "fenced",
    "fenced",
    "fenced",
  ]);
  assert.deepEqual(apply(ids, [endEpoch(second, false)]), [decided(6, 2)]);
  assert.deepEqual(
    [ids.transaction({ producerId: 6, epoch: 1 })?.isCommitted, ids.all.get("id")?.firstEpoch],
    [false, 2],
  );
});

test("an abort gives a new epoch without a transaction and after a timeout, but not to a replaced instance", () => {
  const ids = new TransactionalIds();
  const timeout: IdStep = { kind: "abort", producerId: 6, epoch: 0 };
  assert.deepEqual(apply(ids, [init(6), endEpoch(instance(6, 0), false)])[1], started(6, 1));
  apply(ids, [add(instance(6, 1)), timeout]);
  assert.deepEqual(apply(ids, [endEpoch(instance(6, 1), true), endEpoch(instance(6, 1), false)]), [
    "fenced",
    started(6, 2),
  ]);
  assert.deepEqual(apply(ids, [complete(6, 0), add(instance(6, 2))])[1], "done");
  apply(ids, [init(12)]);
  assert.deepEqual(apply(ids, [endEpoch(instance(6, 2), false), endEpoch(instance(6, 1), false)]), [
    "fenced",
    "fenced",
  ]);
});

test("the end of the last epoch gives another producer id, also to a retry, and keeps the transaction's name", () => {
  const ids = new TransactionalIds();
  apply(ids, [init(6), ...Array.from({ length: PRODUCER_EPOCH_MAX }, (_, at) => endEpoch(instance(6, at), false))]);
  const last = instance(6, PRODUCER_EPOCH_MAX);
  assert.deepEqual(apply(ids, [add(last), endEpoch(last, true), endEpoch(last, true, 12), endEpoch(last, true)]), [
    "done",
    "busy",
    decided(12, 0),
    started(12, 0),
  ]);
  assert.equal(ids.transaction({ producerId: 6, epoch: 0 })?.isCommitted, true);
  assert.deepEqual(apply(ids, [add(instance(12, 0)), complete(6, 0), add(instance(12, 0))]), ["busy", "done", "done"]);
});

test("a new id for each checkpoint is accepted at any age of the others, and displaces no id with a history", () => {
  const { producersPerCoordinator, transactionalIdsPerCoordinator, producerIdleMs, producerReuseMs } =
    transactionLimits;
  const ids = new TransactionalIds();
  let count = 0;
  const checkpoints = (length: number, atMs: number) => {
    const next = (): IdStep =>
      ({ ...init(12 + 6 * count, undefined, `sink-${count++}`), isFair: true, isRoomy: true }) as IdStep;
    return apply(ids, Array.from({ length }, next), atMs).filter((result) => result === "full").length;
  };
  const by = instance(6, 0);
  apply(ids, [init(6), add(by), end(by, true), complete(6, 0), add(by), end(by, true), complete(6, 1)], 0);
  assert.equal(checkpoints(producersPerCoordinator - 1, 0), 0);
  assert.equal(checkpoints(100, producerIdleMs), 0);
  assert.equal(ids.all.size, producersPerCoordinator, "an id of a single use is kept for an hour");

  ids.decode(Buffer.from(JSON.stringify([ids.all.get("id")])));
  assert.equal(checkpoints(transactionalIdsPerCoordinator - 1, producerIdleMs), 0);
  assert.equal(checkpoints(100, producerIdleMs + producerReuseMs), 0);
  assert.deepEqual([ids.all.size, ids.all.has("id")], [transactionalIdsPerCoordinator, true]);
});
