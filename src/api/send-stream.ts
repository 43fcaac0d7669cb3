import { QuireError } from "../base/errors.ts";
import { MIB, writeLimits } from "../base/limits.ts";
import type { BidiHandler, BidiStream } from "../server/listener/grpc/server-stream.ts";
import { WriteChain } from "../server/routing/streams/write/write-chain.ts";
import { type WrittenPart, write, writeBacklog } from "../server/routing/streams/write.ts";
import type { SendRequest, SendResponse } from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import { statusBytes, toStatus } from "../wire/status.ts";
import { answerByRecord } from "./append-answer.ts";
import { noteRecords } from "./connections/keyed-writes.ts";
import { type Edge, partRefused } from "./edge.ts";

/** The approximate size of a response without its results, and of the result of a written record. */
const RESPONSE_BYTES = 64;
const RECORD_BYTES = 16;
const WRITE_BYTES_MAX = MIB;

interface Unanswered {
  readonly records: number;
  outcome: readonly WrittenPart[] | QuireError | undefined;
}

/** A Send stream: each request is a `write`, and the responses have the order of the requests. */
export class SendStream implements BidiHandler<SendRequest> {
  readonly #edge: Edge;
  readonly #stream: BidiStream<SendRequest, Init<SendResponse>>;
  readonly #chain = new WriteChain();
  readonly #unanswered: Unanswered[] = [];
  #unansweredRecords = 0;
  #hasBacklog = false;
  /** The reason why the stream will end after its last response. Undefined while the stream continues. */
  #ending: "half-closed" | QuireError | undefined;

  constructor(edge: Edge, stream: BidiStream<SendRequest, Init<SendResponse>>) {
    this.#edge = edge;
    this.#stream = stream;
    stream.serve(this, WRITE_BYTES_MAX);
  }

  receive({ topic, partition, records, stopOnError }: SendRequest): void {
    if (this.#ending !== undefined) return;
    const { clock, metrics } = this.#edge;
    const { session } = this.#stream;
    const receivedMs = clock.monotonicMs();
    const request: Unanswered = { records: records.length, outcome: undefined };
    this.#unanswered.push(request);
    this.#unansweredRecords += request.records;
    const settle = (outcome: Unanswered["outcome"]): void => {
      request.outcome = outcome;
      if (Array.isArray(outcome) && errorOf(outcome) === undefined) {
        metrics.produceSeconds.record((clock.monotonicMs() - receivedMs) / 1_000);
        noteRecords(this.#stream.context, { topic, partition, records });
      }
      this.#advance();
    };
    write(this.#edge, topic, records, session, { partition, chain: stopOnError ? this.#chain : undefined }).then(
      settle,
      settle,
    );
    const backlog = writeBacklog(this.#edge, session);
    this.#hasBacklog = backlog !== undefined;
    void backlog?.then(() => {
      this.#hasBacklog = false;
      this.#advance();
    });
    this.#advance();
  }

  writable(): void {
    this.#advance();
  }

  halfClosed(): void {
    this.#ending ??= "half-closed";
    this.#advance();
  }

  shutdown(reason: QuireError): void {
    this.#ending ??= reason;
    this.#advance();
  }

  closed(): void {
    this.#unanswered.length = 0;
  }

  /** Sends the responses that are due, and then reads on, pauses or ends. */
  #advance(): void {
    const stream = this.#stream;
    const unanswered = this.#unanswered;
    for (let first = unanswered[0]; first?.outcome !== undefined && stream.writable; first = unanswered[0]) {
      unanswered.shift();
      this.#unansweredRecords -= first.records;
      this.#respond(first.outcome, first.records);
    }
    if (stream.hasEnded) return;
    const hasRoom =
      unanswered.length < writeLimits.requestsPerStream && this.#unansweredRecords < writeLimits.recordsPerStream;
    stream.read(this.#ending === undefined && hasRoom && !this.#hasBacklog);
    if (this.#ending === undefined || unanswered.length > 0) return;
    if (this.#ending === "half-closed") stream.end();
    else stream.fail(this.#ending);
  }

  #respond(outcome: readonly WrittenPart[] | QuireError, count: number): void {
    const failure = outcome instanceof QuireError ? outcome : errorOf(outcome);
    const error = failure === undefined ? null : toStatus(partRefused(failure, this.#edge));
    const { records = [] } = outcome instanceof QuireError ? {} : answerByRecord(outcome, count);
    const errorBytes = error === null ? 0 : statusBytes(error);
    this.#stream.write({ records, error }, RESPONSE_BYTES + errorBytes + records.length * (RECORD_BYTES + errorBytes));
  }
}

/** An unknown outcome comes first, so that any other error means that the failed records can be sent again. */
function errorOf(parts: readonly WrittenPart[]): QuireError | undefined {
  let error: QuireError | undefined;
  for (const { outcome } of parts)
    if (outcome instanceof QuireError && (error === undefined || outcome.reason === "WRITE_OUTCOME_UNKNOWN"))
      error = outcome;
  return error;
}
