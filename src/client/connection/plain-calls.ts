import type { ClientReadableStream } from "@grpc/grpc-js";
import { QuireError } from "../../base/errors.ts";
import { openServerStream } from "../../wire/call.ts";
import type { AppendRequest, AppendResponse, FollowRequest } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { ServerStreamMethod } from "../../wire/method.ts";
import { fetchService, produceService } from "../../wire/services.ts";
import type { Calls } from "./calls.ts";
import type { Connections } from "./connections.ts";
import type { Metadata } from "./metadata.ts";

const APPEND_MS = 30_000;
/** Messages stay encoded while they wait for a slow reader, because their objects would be many times as large. */
const ENCODED_FOLLOW: ServerStreamMethod<FollowRequest, Buffer> = {
  ...fetchService.Follow,
  responseSerialize: (bytes) => Buffer.from(bytes),
  responseDeserialize: (bytes) => bytes,
};

/** @internal */
export interface ConnectionParts {
  readonly metadata: Metadata;
  readonly connections: Connections;
  readonly options: { readonly brokers: readonly string[] };
}

/** The methods that any broker serves, with this client's connections and login. For the HTTP routes. @internal */
export class PlainCalls {
  readonly calls: Calls;
  readonly #metadata: Metadata;
  readonly #connections: Connections;
  readonly #seeds: readonly string[];

  constructor({ metadata, connections, options }: ConnectionParts) {
    this.#seeds = options.brokers;
    this.calls = metadata.calls;
    this.#metadata = metadata;
    this.#connections = connections;
  }

  /** Repeats an attempt whose outcome is unknown only if the request has an idempotency key. */
  async append(request: Init<AppendRequest>, signal: AbortSignal): Promise<AppendResponse> {
    const limits = { signal, timeoutMs: APPEND_MS };
    const isKeyed = request.idempotencyKey !== undefined;
    return await this.calls.call(produceService.Append, request, limits, () => {
      if (!isKeyed)
        throw new QuireError(
          "WRITE_OUTCOME_UNKNOWN",
          "a broker has failed, and the records may be stored; with an idempotency key, a retry is safe",
        );
    });
  }

  /** Opens a Follow stream at the first broker that accepts a connection. Its messages are not decoded. */
  async follow(request: Init<FollowRequest>): Promise<ClientReadableStream<Buffer>> {
    let failure: unknown;
    // Beside a broker, the only seed is that broker, which lives as long as its HTTP port does.
    const addresses = [...this.#seeds, ...this.#metadata.addresses()];
    for (const address of new Set([this.#connections.waits.choose(this.#seeds), ...addresses])) {
      try {
        return openServerStream(await this.#connections.ready(address, "read"), ENCODED_FOLLOW, request);
      } catch (thrown) {
        failure = thrown;
      }
    }
    throw failure;
  }
}
