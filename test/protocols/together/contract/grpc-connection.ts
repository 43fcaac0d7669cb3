import { on } from "node:events";
import * as grpc from "@grpc/grpc-js";
import type { QuireError } from "../../../../src/base/errors.ts";
import { MIB } from "../../../../src/base/limits.ts";
import type { Init, StatusMessage } from "../../../../src/wire/messages/messages.ts";
import type { BidiMethod, ServerStreamMethod, UnaryMethod } from "../../../../src/wire/method.ts";
import { fromGrpcError, fromStatus, isGrpcLimit } from "../../../../src/wire/status.ts";
import { WAIT_MS_MAX } from "../../../support/until.ts";
import { type ConnectOptions, Refusal, type RefusalKind } from "./driver.ts";

const CHANNEL_OPTIONS: grpc.ChannelOptions = {
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_retries": 0,
  "grpc.enable_http_proxy": 0,
  // TLS has no server names that are IP addresses.
  "grpc.ssl_target_name_override": "localhost",
  // A client that wants to fill a broker's memory does not let HTTP/2 hold it back.
  "grpc-node.flow_control_window": 256 * MIB,
};

export interface Responses<Response> {
  /** Waits for the next message. Rejects when the stream has ended. */
  next(): Promise<Response>;
}

/** One gRPC connection, whose failures are refusals. */
export class GrpcConnection {
  readonly #client: grpc.Client;
  readonly #headers = new grpc.Metadata();
  readonly #calls: { cancel(): void }[] = [];

  private constructor({ address, ca, credentials }: ConnectOptions, headers: Readonly<Record<string, string>>) {
    for (const [name, value] of Object.entries(headers)) this.#headers.set(name, value);
    this.#client = new grpc.Client(address, grpc.credentials.createSsl(ca), CHANNEL_OPTIONS);
    if (credentials === undefined) return;
    this.#headers.set(
      "authorization",
      "token" in credentials
        ? `Bearer ${credentials.token}`
        : `Basic ${btoa(`${credentials.user}:${credentials.password}`)}`,
    );
  }

  static async open(options: ConnectOptions, headers: Readonly<Record<string, string>> = {}): Promise<GrpcConnection> {
    const connection = new GrpcConnection(options, headers);
    await new Promise<void>((resolve, reject) =>
      connection.#client.waitForReady(Date.now() + WAIT_MS_MAX, (error) => (error ? reject(error) : resolve())),
    );
    return connection;
  }

  call<Request, Response>(
    { path, requestSerialize, responseDeserialize }: UnaryMethod<Request, Response>,
    request: Init<Request>,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const answered = (error: grpc.ServiceError | null, response?: Response): void =>
        response === undefined ? reject(refusalOf(fromGrpcError(error))) : resolve(response);
      const options = { deadline: Date.now() + WAIT_MS_MAX };
      this.#calls.push(
        this.#client.makeUnaryRequest(
          path,
          requestSerialize,
          responseDeserialize,
          request,
          this.#headers,
          options,
          answered,
        ),
      );
    });
  }

  serverStream<Request, Response>(
    method: ServerStreamMethod<Request, Response>,
    request: Init<Request>,
  ): Responses<Response> {
    return this.#responsesOf(
      this.#client.makeServerStreamRequest(
        method.path,
        method.requestSerialize,
        method.responseDeserialize,
        request,
        this.#headers,
      ),
    );
  }

  stream<Request, Response>(
    method: BidiMethod<Request, Response>,
  ): Responses<Response> & { write(request: Init<Request>): void } {
    const call = this.#client.makeBidiStreamRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      this.#headers,
    );
    return { ...this.#responsesOf<Response>(call), write: (request) => void call.write(request) };
  }

  close(): void {
    for (const call of this.#calls) call.cancel();
    this.#client.close();
  }

  #responsesOf<Response>(call: grpc.ClientReadableStream<Response>): Responses<Response> {
    this.#calls.push(call);
    const messages = on(call, "data");
    let failure: Error = new Refusal("closed", "the broker has ended the stream");
    call.on("error", (error) => {
      failure = refusalOf(fromGrpcError(error));
    });
    call.on("end", () => messages.return?.());
    return {
      async next() {
        const message = await messages.next().catch(() => undefined);
        if (message === undefined || message.done) throw failure;
        return message.value[0];
      },
    };
  }
}

/** Throws the error of a part of a response, if it has one. */
export function check(error: StatusMessage | null | undefined): void {
  if (error) throw refusalOf(fromStatus(error));
}

function refusalOf(error: QuireError): Error {
  const kind = kindOf(error);
  return kind === undefined ? error : new Refusal(kind, `${error.reason}, ${error.message}`);
}

function kindOf(error: QuireError): RefusalKind | undefined {
  if (error.status === "UNAUTHENTICATED") return "unauthenticated";
  if (error.reason === "PERMISSION_DENIED") return "denied";
  if (error.reason.endsWith("_TOO_LARGE") || isGrpcLimit(error)) return "too-large";
  if (error.reason === "BROKER_UNREACHABLE" || error.reason === "CANCELLED") return "closed";
  return error.status === "UNAVAILABLE" ||
    ["NOT_LEADER", "TOPIC_NOT_FOUND", "WRITE_OUTCOME_UNKNOWN"].includes(error.reason)
    ? "unavailable"
    : undefined;
}
