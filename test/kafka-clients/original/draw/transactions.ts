/** Transactions of two instances with the same id, in the protocol before or since Kafka 4. */
import { role, type Step } from "../step.ts";
import { type Drawer, GROUP, MISSING, TOPIC } from "./drawer.ts";
import { recordPlans } from "./records.ts";

export const TRANSACTIONAL_ID = "§x";
const TRANSACTIONAL = 16;

/** The requests of a transactional producer. */
export function transactor(d: Drawer, hasEpochs: boolean, client: string, oddOneIn: number) {
  const versions = (since: number) => (hasEpochs ? { min: since } : { max: since - 1 });
  const producer = () => ({
    producerId: role(`${client}.id`, 999_999_999, d.mostly(2 * oddOneIn, 0, 1_000_000)),
    producerEpoch: role(`${client}.epoch`, 0, d.mostly(oddOneIn, 0, -1, 1)),
  });
  const ids = () => ({ transactionalId: TRANSACTIONAL_ID, ...producer() });
  const ask = (api: string, request: object, extras = {}): Step =>
    d.step(api, request, { to: d.coordinator(TRANSACTIONAL_ID, 1, 2 * oddOneIn), client, ...extras });
  return {
    ids,
    init: (fields = {}): Step =>
      ask("InitProducerId", { transactionalId: TRANSACTIONAL_ID, transactionTimeoutMs: 600_000, ...fields }),
    add(partition: number, name = TOPIC): Step[] {
      const { producerId, producerEpoch } = producer();
      const request = {
        v3AndBelowTransactionalId: TRANSACTIONAL_ID,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name, partitions: [partition] }],
      };
      return hasEpochs ? [] : [ask("AddPartitionsToTxn", request)];
    },
    produce(partition: number): Step {
      const { producerId, producerEpoch } = producer();
      const sequence = role(`${client}.sequence${partition}`, 0);
      const batch = {
        batch: recordPlans(d),
        attributes: TRANSACTIONAL,
        producer: [producerId, producerEpoch, sequence] as const,
      };
      const fields = { partition, transactionalId: TRANSACTIONAL_ID };
      return d.produce(batch, fields, { client, ...versions(12) });
    },
    commitOffset(committedOffset: number): Step[] {
      const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset }] }];
      const extras = { to: { key: GROUP, keyType: 0 }, ...versions(5) };
      const adding = hasEpochs ? [] : [ask("AddOffsetsToTxn", { ...ids(), groupId: GROUP })];
      return [...adding, ask("TxnOffsetCommit", { ...ids(), groupId: GROUP, topics }, extras)];
    },
    end: (committed: boolean): Step => ask("EndTxn", { ...ids(), committed }, versions(5)),
  };
}

export const describeTransaction = (d: Drawer, extras = {}): Step =>
  d.step(
    "DescribeTransactions",
    { transactionalIds: [TRANSACTIONAL_ID] },
    { to: { key: TRANSACTIONAL_ID, keyType: 1 }, ...extras },
  );

export function transactionSteps(d: Drawer): Step[] {
  const { dice } = d;
  const hasEpochs = dice.oneIn(2);
  const [first, second] = [transactor(d, hasEpochs, "p0", 15), transactor(d, hasEpochs, "p1", 15)];
  const any = () => (dice.oneIn(12) ? second : first);
  const place = () => ({ partition: dice.below(2), isolationLevel: dice.below(2) });
  const write = (): Step[] => {
    const [producer, partition] = [any(), dice.below(2)];
    return [...(dice.oneIn(10) ? [] : producer.add(partition)), producer.produce(partition)];
  };
  const init = (): Step => {
    const producer = any();
    const { producerId, producerEpoch } = producer.ids();
    const odd = [{ transactionTimeoutMs: dice.of(0, 900_000, 900_001) }, { transactionalId: "" }, { producerId }];
    // The previous epoch is a listed difference that shows only in later steps.
    const own = producerEpoch.plus === -1 ? {} : { producerId, producerEpoch };
    return producer.init(d.mostly<object>(2, {}, own, own, ...odd));
  };
  const fetchOffsets = (): Step => {
    const topics = [{ name: TOPIC, partitionIndexes: [0, 1] }];
    const request = { groupId: GROUP, topics, groups: [{ groupId: GROUP, topics }], requireStable: dice.oneIn(2) };
    return d.step("OffsetFetch", request, { to: { key: GROUP, keyType: 0 } });
  };
  const listed = { to: { everyBroker: true } } as const;
  const draws = d.many(30, [
    [8, write],
    [5, () => any().end(!dice.oneIn(3))],
    [2, init],
    [2, () => any().commitOffset(dice.below(10))],
    [1, () => any().add(dice.of(0, 2), dice.of(TOPIC, MISSING))],
    [1, () => d.produce({ batch: recordPlans(d) }, { partition: dice.below(2) })],
    [4, () => d.fetch(0, place())],
    [2, () => d.listOffsets(-1, place())],
    [2, fetchOffsets],
    [2, () => describeTransaction(d)],
    [1, () => d.step("ListTransactions", { stateFilters: dice.some(3, ["Ongoing", "CompleteCommit", "x"]) }, listed)],
    [
      1,
      () =>
        d.step(
          "DescribeProducers",
          { topics: [{ name: TOPIC, partitionIndexes: [0] }] },
          { to: { topic: TOPIC, partition: 0 } },
        ),
    ],
  ]);
  return [d.createTopic(), first.init(), ...draws];
}
