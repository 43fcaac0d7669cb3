import { Metadata } from "@grpc/grpc-js";
import {
  Code,
  type Init,
  type Message,
  messagingService,
  type Proto,
  type Status,
} from "../../../../src/protocols/rocketmq/listener/messages.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { SimProcess } from "../../../../src/testing/kernel/sim-process.ts";
import { callUnary, openBidi, openServerStream } from "../../../../src/wire/call.ts";
import type { UnaryMethod } from "../../../../src/wire/method.ts";
import type { Channel } from "../../../../src/wire/transport.ts";
import type { Complain } from "../../../simulation/checkers/violation.ts";
import { ignoreRefusal } from "../../../simulation/run/queues/sim-worker.ts";
import type { Surroundings } from "../../../simulation/run/simulated-protocol.ts";

interface CallsOptions {
  readonly process: SimProcess;
  readonly random: RandomStream;
  /** One for each broker. */
  readonly channels: readonly Channel[];
  readonly complain: Complain;
}

/** The default of the official clients, and a time within which the broker gives up first. */
const CALL_MS = [3_000, 8_000];
const RECONNECT_MS = 500;
const DRAIN_MS = 10_000;
/** Besides these, faults explain only the codes of server errors. */
const USUAL_CODES: readonly number[] = [Code.OK, Code.MESSAGE_NOT_FOUND, Code.TOO_MANY_REQUESTS];

const CHANNEL = {
  "grpc.max_reconnect_backoff_ms": 2_000,
  "grpc.keepalive_time_ms": 10_000,
  "grpc.keepalive_timeout_ms": 3_000,
};

const brokerOf = new WeakMap<Channel, Surroundings["brokers"][number]>();

/** The health check of a load balancer takes out a broker that stays silent or unready for good, or is no member. */
function isTakenOut(channel: Channel): boolean {
  const { isOff = false, lastingFault, running } = brokerOf.get(channel) ?? {};
  if (lastingFault === undefined) return isOff;
  return isOff || lastingFault === "paused" || lastingFault === "without power" || running?.notReady !== undefined;
}

/** Returns a channel to each broker. */
export const dialAll = ({ network, brokers }: Surroundings, process: SimProcess): Channel[] =>
  brokers.map((broker) => {
    const channel = network.portsOf(process).dial(`${broker.machine.name}:8081`, CHANNEL);
    brokerOf.set(channel, broker);
    return channel;
  });

/** The calls of one client process. Each goes to any broker, like behind a load balancer. */
export class RocketmqCalls {
  readonly #options: CallsOptions;
  readonly #metadata = new Metadata();

  constructor(options: CallsOptions) {
    this.#options = options;
    this.#metadata.set("x-mq-client-id", `${options.process.machine.name}@${options.process.pid}`);
  }

  /** Returns undefined without an answer. @param expected the refusals that the request may deserve */
  async unary<Request, Response extends { readonly status: Status | null }>(
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    ...expected: readonly number[]
  ): Promise<Response | undefined> {
    const response = await callUnary(this.#channel(), method, request, this.#limits(0)).catch(ignoreRefusal);
    if (response !== undefined) this.#check(method.path, response.status, expected);
    return response;
  }

  /** Returns undefined if the call fails. */
  receive(request: Init<Proto<"ReceiveMessageRequest">>, waitMs: number): Promise<Message[] | undefined> {
    const method = messagingService.ReceiveMessage;
    const stream = openServerStream(this.#channel(), method, request, this.#limits(waitMs));
    const messages: Message[] = [];
    let code: number | undefined;
    stream.on("data", (response: Proto<"ReceiveMessageResponse">) => {
      if (response.content === "message") messages.push(response.message);
      if (response.content !== "status") return;
      code = response.status.code;
      this.#check(method.path, response.status, []);
    });
    return new Promise((resolve) => {
      stream.on("error", () => resolve(undefined));
      stream.on("end", () => resolve(code === Code.OK || code === Code.MESSAGE_NOT_FOUND ? messages : undefined));
    });
  }

  /** Keeps a telemetry stream open for the life of the process. */
  announce(settings: Init<Proto<"Settings">>, onCommand: (command: Proto<"TelemetryCommand">) => void): void {
    const channel = this.#channel();
    const stream = openBidi(channel, messagingService.Telemetry, { metadata: this.#metadata });
    // Without `clients.failFast`, a load balancer has to end the streams of a broker that stays cut off.
    const { config } = brokerOf.get(channel) ?? {};
    const drain = this.#options.process.clock.every(DRAIN_MS, () => {
      if (brokerOf.get(channel)?.lastingFault !== undefined && config?.clients.failFast === false) stream.cancel();
    });
    stream.on("status", () => drain.cancel());
    stream.on("data", (command: Proto<"TelemetryCommand">) => {
      if ((command.status?.code ?? Code.OK) === Code.OK) onCommand(command);
      else stream.cancel();
    });
    // The event `status` follows every error.
    stream.on("error", () => {});
    stream.on("status", () =>
      this.#options.process.clock.after(RECONNECT_MS, () => this.announce(settings, onCommand)),
    );
    stream.write({ command: "settings", settings });
  }

  #channel(): Channel {
    return this.#options.random.pick(this.#options.channels.filter((channel) => !isTakenOut(channel))) as Channel;
  }

  #limits(waitMs: number) {
    const nowMs = this.#options.process.clock.wallMs();
    this.#metadata.set("x-mq-date-time", new Date(nowMs).toISOString().replace(/[-:]|\.\d+/g, ""));
    return { metadata: this.#metadata, deadline: nowMs + waitMs + (this.#options.random.pick(CALL_MS) ?? 0) };
  }

  #check(path: string, status: Status | null, expected: readonly number[]): void {
    const { process, complain } = this.#options;
    const code = status?.code ?? 0;
    const describe = (): string => `${path.split("/").at(-1)} gets ${code}: ${status?.message}`;
    if (code !== Code.OK) process.world.log(process.name, describe);
    if (code < Code.INTERNAL_ERROR && !USUAL_CODES.includes(code) && !expected.includes(code))
      complain("a fault explains each refusal", describe());
  }
}
