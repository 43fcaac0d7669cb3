/** Programs that write with Kafka producers. These choose partitions by their own metadata, and know no fences. */
import { partitionOfKey } from "../../../../src/base/algorithms/murmur2.ts";
import { ErrorCode } from "../../../../src/protocols/kafka/protocol/error-codes.ts";
import { InitProducerIdClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/init-producer-id.ts";
import type { Sent, Terms } from "../../../simulation/checkers/ledger/sent.ts";
import { drawKey, happens, pace, type SocketRoleLife, sendInBursts } from "../../../simulation/run/stage/stage.ts";
import type { Packing } from "../../../support/kafka-records.ts";
import { historyOf, type Seen } from "./kafka-history.ts";
import { Sender } from "./sender.ts";
import { SimKafka } from "./sim-kafka.ts";
import { TRANSACTION_MS, Transactor } from "./transactor.ts";

export interface ProducerOptions {
  readonly isIdempotent: boolean;
  readonly packing?: Packing;
  /** The name under which its batches are counted. */
  readonly figure: string;
}

/** Half of all producers never renew their metadata without an error. */
const connect = (life: SocketRoleLife): SimKafka =>
  new SimKafka(life, { clientId: "producer-1", metadataAgeMs: life.random.oneIn(2) ? 300_000 : 1_500 });

/** Returns new records by their partitions. */
function draw({ life, partitions }: SimKafka, countMax: number, terms: Terms = {}): Map<number, Sent[]> {
  const begin = (): Sent => life.stage.ledger.begin(drawKey(life), "plain", { followsFences: false, ...terms });
  const all = Array.from({ length: 1 + life.random.below(countMax) }, begin);
  return Map.groupBy(all, ({ key }) => partitionOfKey(Buffer.from(key), partitions));
}

export async function produce(life: SocketRoleLife, { isIdempotent, packing, figure }: ProducerOptions): Promise<void> {
  using kafka = connect(life);
  await kafka.untilMetadata();
  const request = { transactionalId: null, producerId: -1, producerEpoch: -1 };
  const id = isIdempotent ? await kafka.toAny(InitProducerIdClient, request) : undefined;
  if (isIdempotent && id?.errorCode !== ErrorCode.NONE) return;
  const sender = new Sender(kafka, { id, ...(packing && { packing }) });
  const send = async ([partition, all]: [number, Sent[]]): Promise<void> => {
    const written = await sender.send(partition, all);
    written?.forEach((place, at) => all[at]?.acknowledge(place));
    if (written !== undefined) life.stage.count(figure);
  };
  await sendInBursts(life, 700, async () => {
    await Promise.all(Array.from(draw(kafka, 2, { mayRepeat: !isIdempotent }), send));
  });
}

/** Commits and aborts. Some transactions outlast their timeout, or their instance. */
export async function transact(life: SocketRoleLife): Promise<void> {
  const { stage } = life;
  const history = historyOf(stage);
  using kafka = connect(life);
  await kafka.untilMetadata();
  const transactor = await Transactor.init(kafka, "writer");
  for (; transactor !== undefined && life.isOn(); await pace(life, 300)) {
    const { names } = transactor;
    const batches = draw(kafka, 4, { transaction: {} });
    const all = [...batches.values()].flat();
    for (const { value } of all) history.undecided.add(value);
    const written = (await Promise.all(Array.from(batches, (batch) => transactor.send(...batch)))).flat();
    const isComplete = !written.includes(undefined);
    const isFenced = happens(life, 12) && (await Transactor.init(kafka, "writer")) !== undefined;
    const isLate = happens(life, 25);
    if (isLate) await life.pause(TRANSACTION_MS * life.random.between(0.9, 1.4));
    const mayCommit = isComplete && !isFenced && !happens(life, 5);
    if (mayCommit) {
      for (const { value } of all) history.undecided.delete(value);
      history.transactions.push(written as Seen[]);
    } else for (const sent of all) sent.fail();
    const hasEnded = await transactor.end(mayCommit || isFenced ? "commit" : "abort");
    if (isFenced && hasEnded) history.complain("a fenced producer cannot commit", life.name, "EndTxn has succeeded");
    if (isFenced) stage.count("fenced Kafka transactions");
    else if (isLate && !hasEnded) stage.count("expired Kafka transactions");
    // A batch that was given up must not arrive in the next transaction, so the Java client takes a new epoch.
    if (!hasEnded || (!isComplete && transactor.names === names)) return;
    if (mayCommit) all.forEach((sent, at) => sent.acknowledge(written[at]));
    stage.count(mayCommit ? "committed Kafka transactions" : "aborted Kafka transactions");
  }
}
