import { QuireError } from "../../base/errors.ts";
import { type NodeId, offset } from "../../base/ids.ts";
import { limits } from "../../base/limits.ts";
import { NoAnswerError } from "../../base/no-answer-error.ts";
import { jobFeaturesBytes } from "../../base/queues/job-options.ts";
import { Acks } from "../../base/records/record-batch.ts";
import { isLarge } from "../../base/topics/size-limits.ts";
import type { ProduceRequest as LocalProduceRequest } from "../../core/broker/data-plane-port.ts";
import type { BrokerInfo } from "../../core/cluster/view.ts";
import type { WrittenRecords } from "../../server/routing/plain-record.ts";
import type { WriteRelay } from "../../server/routing/streams/write/write-relay.ts";
import type { BrokerStream, BrokerStreams } from "../../wire/broker-streams.ts";
import type { Init, ProduceBatch, ProduceRequest, ProduceResult } from "../../wire/messages/messages.ts";
import { produceService } from "../../wire/services.ts";
import { fromStatus } from "../../wire/status.ts";

type Done = (outcome: WrittenRecords | QuireError) => void;
type Streams = Pick<BrokerStreams<BrokerInfo>, "open">;

/** The maximum size of a batch's fields without its records and jobs, and of one job with its options. */
const BATCH_BYTES = 424;
const JOB_BYTES = 320;

/**
 * Sends this broker's batches on one Produce stream to each other broker. The leader answers each partition on its own,
 * and stops reading only when its memory for all producers is full. A partition has one batch in flight, so a stalled
 * partition holds up no other. Large batches have a second stream, because the leader has separate memory for them, and
 * the others must not wait while it is full.
 */
export class ProduceRelay implements WriteRelay {
  readonly #streams: Streams;
  readonly #open = new Map<NodeId, RelayStream>();
  readonly #openForLarge = new Map<NodeId, RelayStream>();

  constructor(streams: Streams) {
    this.#streams = streams;
  }

  produce(to: BrokerInfo, request: LocalProduceRequest, done: Done): () => void {
    const open = isLarge(request.batch.body.length) ? this.#openForLarge : this.#open;
    const stream = open.getOrInsertComputed(
      to.nodeId,
      () => new RelayStream(this.#streams, to, () => open.delete(to.nodeId)),
    );
    return stream.add(request, done);
  }

  flush(): void {
    for (const stream of this.#open.values()) stream.flush();
    for (const stream of this.#openForLarge.values()) stream.flush();
  }
}

class RelayStream {
  readonly #stream: BrokerStream<ProduceRequest>;
  /** The batches without an answer, by their correlation ids. */
  readonly #unanswered = new Map<number, Done>();
  /** Batches stay here while the leader does not read, because those that gRPC has taken cannot be dropped any more. */
  readonly #unsent = new Map<number, LocalProduceRequest>();
  #lastId = 0;
  #bufferedBytes = 0;

  constructor(streams: Streams, to: BrokerInfo, onEnd: () => void) {
    this.#stream = streams.open(to, produceService.Produce, {
      receive: ({ results }) => {
        for (const result of results) this.#answer(result);
      },
      ended: (error) => {
        onEnd();
        this.#failAll(error ?? new QuireError("BROKER_UNREACHABLE", `broker ${to.nodeId} has ended the stream`));
      },
    });
  }

  add(request: LocalProduceRequest, done: Done): () => void {
    const id = ++this.#lastId;
    this.#unanswered.set(id, done);
    this.#unsent.set(id, request);
    return () => {
      this.#unanswered.delete(id);
      this.#unsent.delete(id);
    };
  }

  flush(): void {
    while (this.#unsent.size > 0 && this.#bufferedBytes < limits.flowControlWindowBytes) {
      const { batches, bytes } = this.#nextMessage();
      this.#bufferedBytes += bytes;
      this.#stream.send({ batches }, () => {
        this.#bufferedBytes -= bytes;
        this.flush();
      });
    }
  }

  #nextMessage(): { batches: Init<ProduceBatch>[]; bytes: number } {
    const batches: Init<ProduceBatch>[] = [];
    let bytes = 0;
    for (const [correlationId, { topic, topicId, partition, routedBy, acks, timeoutMs, batch, jobs = [] }] of this
      .#unsent) {
      const size =
        BATCH_BYTES +
        batch.body.length +
        jobs.reduce((sum, { options }) => sum + JOB_BYTES + (options == null ? 0 : jobFeaturesBytes(options)), 0);
      if (batches.length > 0 && bytes + size > limits.sharedMessageBytes) break;
      this.#unsent.delete(correlationId);
      batches.push({ correlationId, topic, topicId, partition, routedBy, acks: Acks[acks], timeoutMs, batch, jobs });
      bytes += size;
    }
    return { batches, bytes };
  }

  #answer({ correlationId, baseOffset, replicasOnDisk, duplicates, error }: ProduceResult): void {
    const done = this.#unanswered.get(correlationId);
    this.#unanswered.delete(correlationId);
    done?.(error === null ? { baseOffset: offset(baseOffset), replicasOnDisk, duplicates } : fromStatus(error));
  }

  #failAll(why: QuireError): void {
    for (const [id, done] of this.#unanswered) done(new NoAnswerError(why, !this.#unsent.has(id)));
    this.#unanswered.clear();
    this.#unsent.clear();
  }
}
