import { QuireError } from "../../../../base/errors.ts";
import type { Logger, Metrics } from "../../../../base/ports.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { preconditionFailed } from "../../model/amqp-refusals.ts";
import type { AmqpRouting } from "../../service/amqp-routing.ts";
import type { TopologyCall } from "../../service/topology-port.ts";
import { readProperties } from "../codec/content-header.ts";
import type { Frame } from "../codec/frames.ts";
import type { Content, ContentMethod, Method, MethodKind } from "../codec/methods.ts";
import type { Holds } from "../connection/holds.ts";
import type { InputMemory } from "../connection/input-memory.ts";
import type { Output } from "../connection/output.ts";
import { AmqpException, closeFieldsOf, REPLY_CODES, replyOf } from "../reply-codes.ts";
import type { Barrier, ChannelConnection, ChannelPart, ChannelParts, ChannelPort, Handled } from "./channel-port.ts";
import { type Command, CommandQueue, runningBytesOf } from "./command-queue.ts";
import { ContentAssembler, type Publish } from "./content-assembler.ts";
import { handleMethod, isRequest, isSettlement } from "./handle-method.ts";

/** The services that the channels of one connection share. */
export interface ChannelHost extends Pick<ChannelPort, "vhost" | "routing" | "logger" | "metrics" | "connection"> {
  readonly output: Output;
  readonly holds: Holds;
  readonly memory: InputMemory;
  createParts(port: ChannelPort): ChannelParts;
  /** Without a signal, the call lasts until the connection has ended. */
  call(kind: MethodKind, timeoutMs: number, signal?: AbortSignal): SessionCall;
  /** Counts a request for the client's quota. */
  turn(): Promise<void> | undefined;
  /** Closes the connection. */
  fail(error: unknown, cause: MethodKind | undefined): void;
  /** The channel may have freed memory, so the connection can read on. */
  progressed(): void;
  /** The number of the channel is free. */
  removed(id: number): void;
}

const channelClosed = new QuireError("CANCELLED", "the channel is closed");

/** Runs the methods of one channel in order, and closes it. */
export class Channel implements ChannelPort {
  readonly id: number;
  readonly vhost: string;
  readonly routing: AmqpRouting;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly connection: ChannelConnection;
  readonly parts: ChannelParts;
  lastQueue: string | undefined;
  readonly #host: ChannelHost;
  readonly #assembler: ContentAssembler;
  readonly #queue: CommandQueue;
  /**
   * In the order in which they close: a consumer's messages return to their queue after the publishes that it has sent.
   */
  readonly #parts: readonly ChannelPart[];
  /** Created on demand, because a signal costs more than the rest of a channel. */
  #ended: AbortController | undefined;
  /** The handler that pauses the channel. It never rejects. */
  #running: Promise<void> | undefined;
  /** `draining`: the queued commands still run. `closing`: the parts close. `closed`: only the handshake is left. */
  #state: "open" | "draining" | "closing" | "closed" = "open";
  /** Whether the client accepts nothing but the closing handshake. */
  #isMute = false;
  #hasClientClosed = false;
  /** What the first error has closed. */
  #failure: "channel" | "connection" | undefined;
  #refusal: Method<"channel.close"> | undefined;
  #finished: (() => void) | undefined;

  constructor(id: number, host: ChannelHost) {
    this.id = id;
    this.vhost = host.vhost;
    this.routing = host.routing;
    this.logger = host.logger;
    this.metrics = host.metrics;
    this.connection = host.connection;
    this.#host = host;
    this.#assembler = new ContentAssembler(host.memory);
    this.#queue = new CommandQueue(host.memory);
    this.parts = host.createParts(this);
    this.#parts = [this.parts.publishing, this.parts.consuming, this.parts.declaring];
  }

  get isOpen(): boolean {
    return !this.#isMute && this.#finished === undefined && (this.#state === "open" || this.#state === "draining");
  }

  get isCongested(): boolean {
    return this.unsentBytes > amqpLimits.unsentDeliveryBytes;
  }

  get unsentBytes(): number {
    return this.#hasClientClosed || !this.isOpen ? Number.POSITIVE_INFINITY : this.#host.output.unsentBytes;
  }

  request(kind: MethodKind): TopologyCall {
    return { call: this.#host.call(kind, amqpLimits.requestMs), connection: this.connection };
  }

  consumerCall(kind: MethodKind): SessionCall {
    this.#ended ??= new AbortController();
    if (this.#state === "closed") this.abort();
    return this.#host.call(kind, Number.POSITIVE_INFINITY, this.#ended.signal);
  }

  publishCall(): SessionCall {
    return this.#host.call("basic.publish", Number.POSITIVE_INFINITY);
  }

  send(method: Method): void {
    if (!this.#isMute) this.#host.output.send(this.id, method);
  }

  sendContent(method: ContentMethod, content: Content): void {
    if (!this.#isMute) this.#host.output.sendContent(this.id, method, content);
  }

  hold(until: Promise<unknown>, blockedReason?: string): void {
    this.#host.holds.add(until, blockedReason);
  }

  settled(barrier: Barrier = "all"): Promise<void> | undefined {
    const waits = this.#parts.flatMap((part) => part.settled?.(barrier) ?? []);
    return waits.length <= 1 ? waits[0] : Promise.all(waits).then(() => {});
  }

  fail(error: unknown, cause?: MethodKind): void {
    if (this.#failure !== undefined || this.#state === "closed") return;
    const reply = replyOf(error);
    const isLate = this.#state === "closing";
    this.#failure = reply.isHard || isLate ? "connection" : "channel";
    // The client waits for a close-ok, which would hide that one of its last messages or acks is lost.
    if (isLate)
      return this.#host.fail(
        reply.replyCode === REPLY_CODES.INTERNAL_ERROR ? error : new AmqpException("INTERNAL_ERROR", reply.replyText),
        cause,
      );
    if (!reply.isHard) this.#refusal = { kind: "channel.close", ...closeFieldsOf(reply, cause) };
    void this.#close();
    if (reply.isHard) this.#host.fail(error, cause);
  }

  /** @throws AmqpException */
  receiveMethod(method: Method): void {
    if (this.#state === "open") this.#assembler.expectMethod();
    // A close-ok that nothing waits for belongs to an earlier channel with this number, which both sides closed at
    // once.
    if (method.kind === "channel.close-ok") return this.#state === "closed" ? this.#host.removed(this.id) : undefined;
    if (method.kind === "channel.close") {
      this.#hasClientClosed = true;
      return this.#state === "closed" ? this.#confirmClose() : this.#acceptLast(method);
    }
    if (this.#state !== "open") return;
    if (method.kind === "basic.publish") this.#assembler.begin(method);
    else this.#accept(method);
  }

  /** @throws AmqpException */
  receiveContent(frame: Frame): void {
    const publish = this.#state === "open" ? this.#assembler.add(frame) : undefined;
    if (publish?.kind === "publish") this.#accept(publish);
    else if (publish !== undefined) this.#acceptLast(publish);
  }

  /** Called when the connection has read all that it can for now. */
  flush(): void {
    this.#assembler.detach();
    this.#forParts("flush");
  }

  drained(): void {
    this.resume();
    if (!this.isCongested) this.#forParts("drained");
  }

  /** Runs the commands that have waited. */
  resume(): void {
    const queue = this.#queue;
    if (queue.first === undefined) return;
    for (
      let command: Command | undefined = queue.first;
      command !== undefined && this.#mayRun(command);
      command = queue.first
    ) {
      queue.shift();
      this.#run(command);
    }
    this.#forParts("flush");
  }

  /** The client accepts nothing more: it has gone, or closes its connection. */
  mute(): void {
    this.#isMute = true;
  }

  /** Runs the commands that have arrived, and closes the parts. Call it once, when the connection closes. */
  finish(): Promise<void> | undefined {
    if (this.#state === "closed") return undefined;
    const finished = new Promise<void>((resolve) => {
      this.#finished = resolve;
    });
    this.#acceptLast({ kind: "finish" });
    return finished;
  }

  /** Ends the calls of the consumers. */
  abort(): void {
    this.#ended?.abort(channelClosed);
  }

  #acceptLast(command: Command): void {
    if (this.#state !== "open") return;
    this.#state = "draining";
    this.#assembler.reset();
    this.#accept(command);
  }

  /** A settlement overtakes publishes that are held, because it may free the disk for which they wait. */
  #accept(command: Command): void {
    const queue = this.#queue;
    const isNext = queue.first === undefined || (isSettlement(command.kind) && queue.hasOnlyPublishes);
    if (isNext && this.#mayRun(command)) this.#run(command);
    else queue.push(command);
  }

  #mayRun({ kind }: Command): boolean {
    const { holds, output } = this.#host;
    return this.#running === undefined && !(kind === "publish" && holds.isHeld) && (this.#isMute || !output.isBackedUp);
  }

  #run(command: Command): void {
    if (command.kind === "finish") return void this.#close();
    const cause = command.kind === "publish" || command.kind === "oversized" ? "basic.publish" : command.kind;
    try {
      const handled = this.#handle(command);
      if (handled === undefined) return;
      const bytes = runningBytesOf(command);
      this.#host.memory.queuedBytes += bytes;
      this.#running = handled.catch((error: unknown) => this.fail(error, cause)).then(() => this.#handled(bytes));
      this.#forParts("flush");
    } catch (error) {
      this.fail(error, cause);
    }
  }

  #handled(bytes: number): void {
    this.#host.memory.queuedBytes -= bytes;
    this.#running = undefined;
    if (this.#queue.first === undefined) this.#forParts("flush");
    else this.resume();
    this.#host.progressed();
  }

  #handle(command: Exclude<Command, { kind: "finish" }>): Handled {
    switch (command.kind) {
      case "publish":
        return command.body.length > amqpLimits.largeBodyBytes ? this.#publishLarge(command) : this.#publish(command);
      case "oversized":
        throw preconditionFailed(`message size ${command.bodySize} is larger than max size ${amqpLimits.bodyBytes}`);
      case "channel.close":
        this.#isMute = true;
        return void this.#close();
      case "channel.open":
        throw new AmqpException("CHANNEL_ERROR", "second 'channel.open' seen");
      default: {
        const turn = isRequest(command.kind) ? this.#host.turn() : undefined;
        return turn === undefined ? handleMethod(this, command) : turn.then(() => handleMethod(this, command));
      }
    }
  }

  #publish({ method, header, body }: Publish): Handled {
    return this.parts.publishing.publish(method, {
      exchange: method.exchange,
      routingKey: method.routingKey,
      properties: readProperties(header),
      body,
    });
  }

  /**
   * The message keeps its memory until it is written. Otherwise each of many connections could add one to the broker's
   * writes.
   */
  async #publishLarge(publish: Publish): Promise<void> {
    const { memory, progressed } = this.#host;
    const bytes = publish.body.length;
    await this.#publish(publish);
    const written = this.parts.publishing.settled?.("all");
    if (written === undefined) return;
    memory.writingBytes += bytes;
    void written.then(() => {
      memory.writingBytes -= bytes;
      progressed();
    });
  }

  #forParts(event: "flush" | "drained"): void {
    if (this.#state === "closed") return;
    try {
      for (const part of this.#parts) part[event]?.();
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * The client learns of the close last, so that it finds its publishes and its unacknowledged messages in their
   * queues.
   */
  async #close(): Promise<void> {
    this.#state = "closing";
    this.#assembler.reset();
    this.#queue.clear();
    // A handler may be the caller, and return its promise afterwards.
    await undefined;
    await this.#running;
    this.#forParts("flush");
    this.#host.progressed();
    for (const part of this.#parts) await part.close?.();
    this.#state = "closed";
    this.abort();
    if (this.#refusal !== undefined && this.#finished === undefined) this.send(this.#refusal);
    this.#isMute = true;
    if (this.#hasClientClosed) this.#confirmClose();
    this.#finished?.();
  }

  #confirmClose(): void {
    if (this.#failure === "connection") return;
    this.#host.output.send(this.id, { kind: "channel.close-ok" });
    this.#host.removed(this.id);
  }
}
