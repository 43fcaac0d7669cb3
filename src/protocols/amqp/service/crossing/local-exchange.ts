import { implied } from "../../../../base/access/access.ts";
import { QuireError, toRefusal } from "../../../../base/errors.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { shown } from "../../../../base/shown.ts";
import type { JoinedExchange, MessageForExchange } from "../../../../server/routing/crossing.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { amqpMetrics } from "../../model/amqp-metrics.ts";
import { onExchange, onVhost } from "../../model/amqp-permissions.ts";
import { amqpQueueNotFound, preconditionFailed } from "../../model/amqp-refusals.ts";
import { recordOfMessage } from "../../model/message-record.ts";
import type { AmqpName } from "../../model/topology.ts";
import type { AmqpQueue, Published } from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { copyFor, MessageRouter } from "../publish.ts";
import { publishInTurns } from "../publish-in-turns.ts";
import { within } from "../temporary/retries.ts";
import { refuseAll } from "../topic-publish.ts";
import { incomingMessage, isShort } from "./convert.ts";

interface Copy extends Published {
  readonly position: number;
}

/** The messages of one call. */
interface Batch {
  readonly call: SessionCall;
  readonly lane: Lane;
  readonly copies: Map<AmqpQueue, Copy[]>;
  readonly outcomes: (QuireError | undefined)[];
  copyCount: number;
  /** Whether this broker may have missed a change when it routed a message. */
  wasBehind: boolean;
}

/** A call routes no further message after this many copies. */
const COPIES_MAX = 65_536;

/** A late will could follow the first messages of the next connection. */
const lateRefusal = ({ signal, remainingMs }: SessionCall): QuireError | undefined =>
  signal.aborted || remainingMs() === 0
    ? new QuireError("NOT_READY", "the queues of the message were not found in time; check that all brokers are up")
    : undefined;

/** Takes the messages of MQTT clients to the queues of an exchange, with the checks of an AMQP publisher. */
export class LocalExchange implements JoinedExchange {
  readonly needs: JoinedExchange["needs"];
  readonly #routing: AmqpRouting;
  readonly #at: AmqpName;

  constructor(routing: AmqpRouting, at: AmqpName) {
    const toEnter = implied(onVhost("describe", at.vhost));
    this.needs = { write: [onExchange("write", at), toEnter], read: [implied(onExchange("read", at)), toEnter] };
    this.#routing = routing;
    this.#at = at;
  }

  async publish(messages: readonly MessageForExchange[], call: SessionCall): Promise<(QuireError | undefined)[]> {
    const lane = this.#routing.scheduler.of(call);
    const batch: Batch = { call, lane, copies: new Map(), outcomes: [], copyCount: 0, wasBehind: false };
    const { outcomes } = batch;
    for (const message of messages) {
      const last = outcomes.at(-1);
      // Each further message would wait for the controller again.
      const outcome = last?.reason === "NOT_READY" ? last : await this.#add(message, batch).catch(toRefusal);
      if (outcome !== undefined) this.#count("refused");
      outcomes.push(outcome);
      if (batch.copyCount >= COPIES_MAX) break;
      await lane.pace();
    }
    const stored: Promise<void>[] = [];
    const temporary: Promise<void>[] = [];
    await publishInTurns(batch.copies, batch, (queue, copies) =>
      (queue.kind === "temporary" ? temporary : stored).push(this.#send(queue, copies, batch)),
    );
    // A temporary queue on another broker ignores the deadline of the call.
    const all = Promise.all(temporary);
    const waitMs = call.remainingMs();
    const needsTimer = temporary.length > 0 && Number.isFinite(waitMs);
    await Promise.all([...stored, needsTimer ? within(this.#routing.clock, waitMs, all) : all]);
    return outcomes;
  }

  /** @throws QuireError */
  async #add(given: MessageForExchange, batch: Batch): Promise<undefined> {
    const { topology, subscribers } = this.#routing.amqp;
    const { call, lane, copies, outcomes } = batch;
    const publisher = { vhost: this.#at.vhost, user: "", call, lane, origin: given };
    const message = incomingMessage(this.#at.name, given);
    const routed = await new MessageRouter(topology, publisher).route(message, given.isAcknowledged);
    // The publisher has the permission, and should keep the message.
    if (routed.refusal !== undefined) throw routed.isHeld ? preconditionFailed(routed.refusal.message) : routed.refusal;
    const queues = routed.queues.filter(
      (queue): queue is AmqpQueue => queue.kind !== "subscribers" && subscribers?.feeds(queue, given.name) !== true,
    );
    if (queues.length === 0) return undefined;
    if (!isShort(message.routingKey))
      throw new QuireError(
        "INVALID_NAME",
        `the MQTT topic ${shown(given.name)} is too long for a routing key; the limit is ${amqpLimits.nameBytes} bytes`,
      );
    this.#count("routed");
    batch.copyCount += queues.length;
    batch.wasBehind ||= routed.wasBehind === true || !topology.isCurrent;
    const record = queues.length > 1 ? recordOfMessage(message) : undefined;
    const common: Copy = { message, delayMs: 0, record, position: outcomes.length };
    for (const queue of queues) {
      const copy = routed.delayed.has(queue) ? { ...common, ...copyFor(routed, queue), record: undefined } : common;
      copies.getOrInsert(queue, []).push(copy);
    }
    return undefined;
  }

  async #send(queue: AmqpQueue, copies: readonly Copy[], { call, outcomes, wasBehind }: Batch): Promise<void> {
    const isTemporary = queue.kind === "temporary";
    // As in `publishToTopic`, a deletion that this broker may have missed when it routed does not excuse a loss.
    const isGone = wasBehind && !isTemporary && this.#routing.amqp.topology.queue(queue.spec) !== queue;
    const refusal = isGone ? amqpQueueNotFound(queue.spec) : lateRefusal(call);
    const refusals = refusal === undefined ? await queue.publish(copies, call) : refuseAll(copies.keys(), refusal);
    for (const [at, error] of refusals) {
      const { position } = copies[at] as Copy;
      if (outcomes[position] !== undefined) continue;
      this.#count("refused");
      // A temporary queue promises nothing, and the death of its broker must not disconnect the devices of the others.
      if (isTemporary) continue;
      // Other queues may have the message, so this is no denial that a broker could drop.
      outcomes[position] = error.reason === "PERMISSION_DENIED" ? preconditionFailed(error.message) : error;
    }
  }

  #count(outcome: "routed" | "refused"): void {
    metricsOf(this.#routing.brokerMetrics, amqpMetrics).counter("quire_amqp_published_total", { outcome }).add();
  }
}
