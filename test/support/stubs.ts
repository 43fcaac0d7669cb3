import assert from "node:assert/strict";
import * as grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { QuireError, REASONS, type Reason } from "../../src/base/errors.ts";
import { fromGrpcError } from "../../src/wire/status.ts";
import { protoRoot, publicProtoFiles } from "./load-proto.ts";
import { until } from "./until.ts";

export { until };

const definitions = grpc.loadPackageDefinition(
  loadSync([...publicProtoFiles, "google/rpc/error_details.proto"], {
    includeDirs: [protoRoot],
    longs: Number,
    enums: Number,
    defaults: true,
    oneofs: true,
  }),
);

/** A message of proto-loader, whose fields a test knows. */
// biome-ignore lint/suspicious/noExplicitAny: generated stubs have no types, and the assertions check the values.
export type Message = any;

interface StubClient extends grpc.Client {
  [method: string]: Message;
}

type Headers = Record<string, string | Buffer>;

function metadataOf(headers: Headers = {}): grpc.Metadata {
  const metadata = new grpc.Metadata();
  for (const [key, value] of Object.entries(headers)) metadata.set(key, value);
  return metadata;
}

/** gRPC clients for all public services, generated from the `.proto` files without this project's codecs. */
export class Stubs {
  readonly #clients = new Map<string, StubClient>();
  readonly #address: string;
  readonly #options: grpc.ChannelOptions;
  readonly #credentials: grpc.ChannelCredentials;

  constructor(
    address: string,
    options: grpc.ChannelOptions = {},
    credentials: grpc.ChannelCredentials = grpc.credentials.createInsecure(),
  ) {
    this.#credentials = credentials;
    this.#address = address;
    this.#options = options;
  }

  /** Calls a unary method, named `Service.Method`. Rejects with a QuireError. */
  ask(
    name: string,
    request: Message,
    options: { metadata?: Headers; deadlineMs?: number; signal?: AbortSignal } = {},
  ): Promise<Message> {
    const [service = "", method = ""] = name.split(".");
    const metadata = metadataOf(options.metadata);
    const callOptions = options.deadlineMs === undefined ? {} : { deadline: Date.now() + options.deadlineMs };
    const answered = new Promise((resolve, reject) => {
      const call = this.#client(service)[method](
        request,
        metadata,
        callOptions,
        (error: grpc.ServiceError | null, response: Message) => {
          if (error === null) resolve(response);
          else reject(fromGrpcError(error));
        },
      );
      options.signal?.addEventListener("abort", () => call.cancel());
    });
    return answered.catch((error) => {
      throw listed(error as QuireError);
    });
  }

  /** Opens a stream. A server stream needs a request. */
  open(name: string, request?: Message, headers?: Headers): Stream {
    const [service = "", method = ""] = name.split(".");
    const client = this.#client(service);
    return new Stream(
      request === undefined ? client[method](metadataOf(headers)) : client[method](request, metadataOf(headers)),
    );
  }

  /** Opens a bidirectional stream with encoded messages. */
  openRaw(path: string, headers?: Headers): Stream {
    const raw = (bytes: Buffer): Buffer => bytes;
    return new Stream(this.#client("ProduceService").makeBidiStreamRequest(path, raw, raw, metadataOf(headers)));
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
  }

  #client(service: string): StubClient {
    let client = this.#clients.get(service);
    if (client === undefined) {
      const made = service.split("/").reduce((scope, part) => scope[part], (definitions as Message).quire.v1);
      client = new made(this.#address, this.#credentials, this.#options) as StubClient;
      this.#clients.set(service, client);
    }
    return client;
  }
}

/**
 * Returns the error after checking that the table of reasons lists all of its details, because programs in other
 * languages rely on the table.
 */
export function listed(error: QuireError): QuireError {
  const known = REASONS[error.reason].keys.split(" ");
  // An error of gRPC itself has only the detail `grpcStatus`.
  const missing = Object.keys(error.details).filter((key) => key !== "grpcStatus" && !known.includes(key));
  assert.deepEqual(missing, [], `add these keys to ${error.reason} in src/base/errors.ts, and run npm run docs`);
  return error;
}

/** The client's side of a stream, with all received messages. */
export class Stream {
  readonly call: grpc.ClientDuplexStream<Message, Message>;
  readonly received: Message[] = [];
  /** "ok" or the error, once the stream has ended. */
  ended: "ok" | QuireError | undefined;
  #taken = 0;

  constructor(call: grpc.ClientDuplexStream<Message, Message>) {
    this.call = call;
    call.on("data", (message: Message) => {
      this.received.push(message);
    });
    call.on("error", (error: grpc.ServiceError) => this.#end(fromGrpcError(error)));
    call.on("status", ({ code }: grpc.StatusObject) => code === 0 && this.#end("ok"));
  }

  send(message: Message): void {
    this.call.write(message);
  }

  /** Returns the next message that is not a heartbeat. @throws Error if the stream ends or no message arrives */
  async next(): Promise<Message> {
    for (;;) {
      await this.until(() => this.received.length > this.#taken || this.ended !== undefined);
      const message = this.received[this.#taken++];
      if (message === undefined) throw new Error(`the stream ended: ${String(this.ended)}`);
      if (message.step !== "heartbeat" && message.change !== "heartbeat") return message;
    }
  }

  /** Waits for the end of the stream, which must have this reason. Returns the error. */
  async endsWith(reason: Reason | "ok"): Promise<QuireError | undefined> {
    await this.until(() => this.ended !== undefined);
    const { ended } = this;
    const how = ended instanceof QuireError ? ended.reason : ended;
    if (how !== reason) throw new Error(`the stream ended with ${String(how)}, not ${reason}: ${String(ended)}`);
    return ended instanceof QuireError ? ended : undefined;
  }

  until(condition: () => boolean): Promise<void> {
    return until(condition);
  }

  #end(how: "ok" | QuireError): void {
    this.ended ??= how;
  }
}

/**
 * Waits until a count has stayed the same for 200 ms, and for 40 turns of the event loop, because the process may stall
 * for longer.
 */
export async function stalls(count: () => number): Promise<void> {
  for (let last = count(), same = 0; same < 40;) {
    await new Promise((resolve) => setTimeout(resolve, 5));
    same = count() === last ? same + 1 : 0;
    last = count();
  }
}
