import type * as grpc from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import { openServerStream } from "../../wire/call.ts";
import type { WatchMetadataRequest, WatchMetadataResponse } from "../../wire/generated/messages.ts";
import { clusterService } from "../../wire/services.ts";
import { fromGrpcError } from "../../wire/status.ts";
import type { RpcClient } from "../../wire/transport.ts";

export interface MetadataStreamParts {
  readonly address: string;
  readonly client: RpcClient;
  readonly clock: Clock;
  /** The stream ends if the broker sends nothing for this time. */
  readonly silenceMs: number;
  readonly request: () => WatchMetadataRequest;
  readonly onResponse: (response: WatchMetadataResponse) => void;
  /** Called once when the stream has ended, also if `stop` has ended it. */
  readonly onEnd: (error: QuireError) => void;
}

/**
 * Watches the cluster metadata at one broker. When the request changes, a new `WatchMetadata` call to the same broker
 * replaces the current one.
 */
export class MetadataStream {
  readonly address: string;
  readonly #parts: MetadataStreamParts;
  readonly #silenceTimer: Timer;
  #lastResponseMs: number;
  #call: grpc.ClientReadableStream<WatchMetadataResponse> | undefined;
  #isAnswered = false;
  #isRequestOutdated = false;

  constructor(parts: MetadataStreamParts) {
    const { address, clock, silenceMs } = parts;
    this.address = address;
    this.#parts = parts;
    this.#lastResponseMs = clock.monotonicMs();
    this.#open();
    this.#silenceTimer = clock.every(silenceMs / 5, () => {
      if (this.silentMs > silenceMs) {
        this.stop(
          new QuireError("BROKER_UNREACHABLE", `broker at ${address} sent nothing for ${silenceMs} ms (silenceMs)`),
        );
      }
    });
  }

  /**
   * Replaces the current call with one for the new request, after the first response to the current call. Without this
   * wait, frequent changes to the request could cancel every call before a distant broker responds. No change to the
   * metadata is missed, because the first response to the new call is a snapshot.
   */
  changeRequest(): void {
    if (this.#isAnswered) this.#open();
    else this.#isRequestOutdated = true;
  }

  /** The time since the broker's last message, or since the start of the stream. */
  get silentMs(): number {
    return this.#parts.clock.monotonicMs() - this.#lastResponseMs;
  }

  stop(error: QuireError): void {
    if (this.#call !== undefined) this.#end(this.#call, error);
  }

  #open(): void {
    const { client, clock, request, onResponse } = this.#parts;
    const previous = this.#call;
    const call = openServerStream(client, clusterService.WatchMetadata, request());
    this.#call = call;
    this.#isAnswered = false;
    this.#isRequestOutdated = false;
    previous?.cancel();
    call.on("error", (error: grpc.ServiceError) => this.#end(call, fromGrpcError(error)));
    call.on("end", () =>
      this.#end(call, new QuireError("SHUTTING_DOWN", `broker at ${this.address} ended the metadata stream`)),
    );
    call.on("data", (response: WatchMetadataResponse) => {
      if (this.#call !== call) return;
      this.#lastResponseMs = clock.monotonicMs();
      this.#isAnswered = true;
      onResponse(response);
      if (this.#isRequestOutdated && this.#call === call) this.#open();
    });
  }

  #end(call: grpc.ClientReadableStream<WatchMetadataResponse>, error: QuireError): void {
    if (this.#call !== call) return;
    this.#call = undefined;
    this.#silenceTimer.cancel();
    this.#parts.onEnd(error);
    call.cancel();
  }
}
