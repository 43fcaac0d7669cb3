import assert from "node:assert/strict";
import { Metadata } from "@grpc/grpc-js";
import type { Clock } from "../../../../src/base/ports.ts";
import {
  Code,
  type Init,
  type Message,
  messagingService,
  type Proto,
  type ProtoTime,
  type ReceiveMessageRequest,
  type Status,
  type TelemetryCommand,
  type UnaryName,
} from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { callUnary, openBidi, openServerStream } from "../../../../src/wire/call.ts";
import type { UnaryMethod } from "../../../../src/wire/method.ts";
import type { Channel } from "../../../../src/wire/transport.ts";

export interface RawOptions {
  readonly clientId?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface RawCallOptions {
  /** Default: no deadline. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

/** Returns the name of the code in a response, such as `OK`. */
export const codeOf = ({ status }: { readonly status?: Status | null | undefined }): string =>
  Object.entries(Code).find(([, code]) => code === status?.code)?.[0] ?? "no status";

/**
 * Calls RocketMQ's methods on one connection, real or simulated. It never retries. Only a failure of gRPC itself
 * rejects a call.
 */
export class RawClient {
  readonly channel: Channel;
  readonly metadata = new Metadata();
  readonly #clock: Pick<Clock, "wallMs">;

  constructor(channel: Channel, clock: Pick<Clock, "wallMs">, { clientId = "raw", headers }: RawOptions = {}) {
    this.channel = channel;
    this.#clock = clock;
    for (const [name, value] of Object.entries({ "x-mq-client-id": clientId, ...headers }))
      this.metadata.set(name, value);
  }

  call<Name extends UnaryName>(
    name: Name,
    request: Init<Proto<`${Name}Request`>>,
    options: RawCallOptions = {},
  ): Promise<Proto<`${Name}Response`>> {
    return callUnary(
      this.channel,
      messagingService[name as UnaryName] as unknown as UnaryMethod<unknown, never>,
      request,
      this.#optionsOf(options),
    );
  }

  /** Like `call`, and asserts the status OK. */
  async ok<Name extends UnaryName>(
    name: Name,
    request: Init<Proto<`${Name}Request`>>,
    options: RawCallOptions = {},
  ): Promise<Proto<`${Name}Response`>> {
    const response: unknown = await this.call(name, request, options);
    const { status } = response as { status: Status | null };
    assert.equal(status?.code, Code.OK, `${name}: ${codeOf({ status })}: ${status?.message}`);
    return response as never;
  }

  receive(
    request: Init<ReceiveMessageRequest>,
    options: RawCallOptions = {},
  ): Promise<{ status: Status | undefined; messages: Message[]; deliveryTimestamp?: ProtoTime }> {
    return new Promise((resolve, reject) => {
      const stream = openServerStream(this.channel, messagingService.ReceiveMessage, request, this.#optionsOf(options));
      const messages: Message[] = [];
      let status: Status | undefined;
      let time = {};
      stream.on("data", (response: Proto<"ReceiveMessageResponse">) => {
        if (response.content === "message") messages.push(response.message);
        if (response.content === "status") status = response.status;
        if (response.content === "deliveryTimestamp") time = { deliveryTimestamp: response.deliveryTimestamp };
      });
      stream.on("error", reject).on("end", () => resolve({ status, messages, ...time }));
      options.signal?.addEventListener("abort", () => stream.cancel(), { once: true });
    });
  }

  telemetry() {
    const stream = openBidi(this.channel, messagingService.Telemetry, { metadata: this.metadata });
    const commands: TelemetryCommand[] = [];
    let arrived = (): void => {};
    stream.on("data", (command: TelemetryCommand) => {
      commands.push(command);
      arrived();
    });
    const ended = new Promise<Error | undefined>((resolve) =>
      stream.on("error", resolve).on("end", () => resolve(undefined)),
    );
    return {
      stream,
      /** The commands that `next` has not returned yet. */
      commands,
      /** Resolves with the error of the stream, if it has one. */
      ended,
      send: (command: Init<TelemetryCommand>): void => void stream.write(command),
      close: (): void => stream.cancel(),
      async next(): Promise<TelemetryCommand> {
        const arrival = new Promise<void>((resolve) => {
          arrived = resolve;
        });
        if (commands.length === 0) await Promise.race([arrival, ended]);
        return commands.shift() ?? assert.fail(`the stream has ended: ${await ended}`);
      },
    };
  }

  /** The connection closes after its streams. */
  close(): void {
    this.channel.close();
  }

  #optionsOf({ timeoutMs, ...options }: RawCallOptions) {
    return {
      ...options,
      metadata: this.metadata,
      ...(timeoutMs !== undefined && { deadline: this.#clock.wallMs() + timeoutMs }),
    };
  }
}
