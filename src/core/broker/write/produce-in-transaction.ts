import { QuireError } from "../../../base/errors.ts";
import type { PreparedRequest, ProduceRequest, ProduceResult } from "../data-plane-port.ts";
import type { KafkaInstance, KafkaWriter } from "../kafka-transactions/id-steps.ts";
import type { Participant } from "../transactions/participant/participant.ts";
import { refuseBatch } from "./admit-batch.ts";
import type { AppendTimes } from "./append-times.ts";
import type { ProduceOptions } from "./produce-options.ts";

/**
 * Like `produce`, for a batch of a Kafka producer's transaction. The batch does not name its transaction, so it may
 * have to wait for the coordinator.
 */
export function produceInTransaction(
  options: ProduceOptions,
  appendTimes: AppendTimes,
  request: PreparedRequest,
  writer: Omit<KafkaWriter, keyof KafkaInstance>,
  done: (outcome: ProduceResult | Error) => void,
): void {
  const { producerId, producerEpoch, body } = request.batch;
  const refuse = (thrown: unknown): void => refuseBatch(options, request, thrown, done);
  let participant: Participant;
  try {
    participant = options.transactions.participant(request, options.partitions.serving(request).replica);
    if (request.hasWaited) options.inflight.takeAgain(body.length);
    else options.inflight.take(body.length);
  } catch (thrown) {
    refuse(thrown);
    return;
  }
  participant.admit({ ...writer, producerId, producerEpoch }, (outcome) => {
    options.inflight.give(body.length);
    try {
      if (outcome instanceof QuireError) throw outcome;
      // The answer holds for one term of one partition, and a topic may have been created again.
      if (!participant.isLed || options.partitions.serving(request).replica !== participant.replica)
        throw hasChanged(request);
      appendTimes.produce(request, done, outcome);
    } catch (thrown) {
      refuse(thrown);
    }
  });
}

const hasChanged = ({ topic, partition }: ProduceRequest): QuireError =>
  new QuireError(
    "NOT_READY",
    `${topic}/${partition} has changed while the batch waited for its transaction; try again in a moment`,
    { retryAfterMs: 20 },
  );
