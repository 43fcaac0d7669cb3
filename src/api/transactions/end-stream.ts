import { countdown } from "../../base/call-context.ts";
import type { QuireError } from "../../base/errors.ts";
import type { BidiHandler, BidiStream } from "../../server/listener/grpc/server-stream.ts";
import type { EndTransactionsRequest, EndTransactionsResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { transactionService } from "../../wire/services.ts";
import { toStatus } from "../../wire/status.ts";
import { type Edge, partRefused } from "../edge.ts";
import { required } from "../validate.ts";
import { endAs } from "./transaction-service.ts";

/** With this many requests in progress, the stream reads no further ones. */
const REQUESTS_MAX = 64;
const PRODUCERS_MAX = 100;
const REQUEST_MS_MAX = 10_000;
const WAITING_BYTES_MAX = 65_536;
/** The approximate size of a response. */
const RESPONSE_BYTES = 256;

/** An EndTransactions stream. Each message is answered like a call of EndTransaction, in any order. */
export class EndStream implements BidiHandler<EndTransactionsRequest> {
  readonly #edge: Edge;
  readonly #stream: BidiStream<EndTransactionsRequest, Init<EndTransactionsResponse>>;
  /** The producers that depend on this stream, the most recent last. */
  readonly #producers = new Set<number>();
  #inProgress = 0;
  #isHalfClosed = false;
  /** Whether the end of the stream means that the client has gone. */
  #endsWithClient: boolean;

  constructor(
    edge: Edge,
    stream: BidiStream<EndTransactionsRequest, Init<EndTransactionsResponse>>,
    { isTunnelled = false } = {},
  ) {
    this.#endsWithClient = !isTunnelled;
    this.#edge = edge;
    this.#stream = stream;
    stream.serve(this, WAITING_BYTES_MAX);
  }

  receive(message: EndTransactionsRequest): void {
    if (message.clientLost) {
      this.#endsWithClient = true;
      return;
    }
    if (message.abortAfterStream && message.request !== null) this.#watch(message.request.producerId);
    this.#inProgress += 1;
    this.writable();
    void this.#answer(message);
  }

  writable(): void {
    this.#stream.read(this.#inProgress < REQUESTS_MAX && this.#stream.writable);
  }

  halfClosed(): void {
    this.#isHalfClosed = true;
    if (this.#inProgress === 0) this.#stream.end();
  }

  shutdown(reason: QuireError): void {
    this.#producers.clear();
    this.#stream.fail(reason);
  }

  closed(): void {
    if (!this.#endsWithClient) return;
    for (const producerId of this.#producers)
      this.#edge.transactions.producerLost(producerId, this.#stream.context.caller.principal);
  }

  #watch(producerId: number): void {
    this.#producers.delete(producerId);
    this.#producers.add(producerId);
    if (this.#producers.size > PRODUCERS_MAX) this.#producers.delete(this.#producers.values().next().value as number);
  }

  async #answer({ correlationId, request }: EndTransactionsRequest): Promise<void> {
    const context = { ...this.#stream.context, remainingMs: countdown(this.#edge.clock, REQUEST_MS_MAX) };
    try {
      const response = await endAs(
        this.#edge,
        required(request, "request"),
        context,
        transactionService.EndTransactions.path,
      );
      this.#stream.write({ correlationId, response }, RESPONSE_BYTES);
    } catch (thrown) {
      this.#stream.write({ correlationId, error: toStatus(partRefused(thrown, this.#edge)) }, RESPONSE_BYTES);
    }
    this.#inProgress -= 1;
    if (this.#isHalfClosed) this.halfClosed();
    else this.writable();
  }
}
