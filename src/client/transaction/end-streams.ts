import type * as grpc from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import { openBidi } from "../../wire/call.ts";
import type {
  EndTransactionRequest,
  EndTransactionResponse,
  EndTransactionsRequest,
  EndTransactionsResponse,
} from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import { transactionService } from "../../wire/services.ts";
import { fromGrpcError, fromStatus } from "../../wire/status.ts";
import { type Connections, closedError } from "../connection/connections.ts";

interface Stream {
  readonly call: grpc.ClientDuplexStream<Init<EndTransactionsRequest>, EndTransactionsResponse>;
  /** By correlation id. */
  readonly unanswered: Map<number, (outcome: EndTransactionResponse | QuireError) => void>;
}

/**
 * Ends transactions on one stream for each broker. A unary call would cost as much as the replication of the commit.
 */
export class EndStreams {
  readonly #connections: Connections;
  readonly #clock: Clock;
  /** By address. */
  readonly #streams = new Map<string, Stream>();
  #nextId = 1;

  constructor(connections: Connections, clock: Clock) {
    this.#connections = connections;
    this.#clock = clock;
  }

  /**
   * Sends a request once. Stops waiting for a broker that hangs or is not ready. A stream that does not answer in time
   * is closed, because its connection may be broken.
   *
   * @throws QuireError
   */
  end(address: string, request: EndTransactionRequest, timeoutMs: number): Promise<EndTransactionResponse> {
    const { waits } = this.#connections;
    return new Promise((resolve, reject) => {
      const stopWaiting = waits.add({ address, isOverdue: waits.isSlow, needsReadyBroker: true }, reject);
      this.#send(address, request, timeoutMs).then(resolve, reject).finally(stopWaiting);
    });
  }

  close(): void {
    for (const [address, stream] of this.#streams) this.#end(address, stream, closedError());
  }

  async #send(address: string, request: EndTransactionRequest, timeoutMs: number): Promise<EndTransactionResponse> {
    const stream = this.#streams.get(address) ?? (await this.#open(address, timeoutMs));
    const correlationId = this.#nextId++;
    return await new Promise((resolve, reject) => {
      const late = (): void =>
        this.#end(
          address,
          stream,
          new QuireError("DEADLINE", `broker at ${address} did not answer within ${timeoutMs} ms`),
        );
      const timer = this.#clock.after(timeoutMs, late);
      stream.unanswered.set(correlationId, (outcome) => {
        timer.cancel();
        stream.unanswered.delete(correlationId);
        if (outcome instanceof QuireError) reject(outcome);
        else resolve(outcome);
      });
      stream.call.write({ correlationId, request, abortAfterStream: true });
    });
  }

  async #open(address: string, timeoutMs: number): Promise<Stream> {
    const channel = await this.#connections.ready(address, "control", timeoutMs);
    const known = this.#streams.get(address);
    if (known !== undefined) return known;
    const stream: Stream = { call: openBidi(channel, transactionService.EndTransactions), unanswered: new Map() };
    this.#streams.set(address, stream);
    stream.call.on("data", ({ correlationId, response, error }: EndTransactionsResponse) => {
      stream.unanswered.get(correlationId)?.(error === null ? (response as EndTransactionResponse) : fromStatus(error));
    });
    stream.call.on("error", (error: grpc.ServiceError) => this.#end(address, stream, fromGrpcError(error)));
    stream.call.on("end", () =>
      this.#end(address, stream, new QuireError("SHUTTING_DOWN", `broker at ${address} ended the stream for commits`)),
    );
    return stream;
  }

  #end(address: string, stream: Stream, error: QuireError): void {
    if (this.#streams.get(address) === stream) {
      this.#streams.delete(address);
      stream.call.cancel();
    }
    for (const settle of stream.unanswered.values()) settle(error);
  }
}
