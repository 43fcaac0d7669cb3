import type { QuireError, Reason } from "../../../../base/errors.ts";
import { ownSessionCall } from "../../../../server/routing/streams/own-session-call.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { Message } from "../../model/message.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { ExchangeLink } from "../crossing/exchange-link.ts";
import type { SessionParts } from "./session-parts.ts";
import type { WaitlistWriter } from "./source-waitlists.ts";

/** Without a member, the message goes on to its Quire topic. */
export interface Crossed {
  /** The client gets it as the answer to this message. */
  readonly refusal?: QuireError;
  /** It ends the connection, so that the client repeats its messages in their order. */
  readonly failure?: QuireError;
}

/** The errors that a new connection would meet too. */
const REFUSALS: ReadonlySet<Reason> = new Set([
  "QUEUE_FULL",
  "INVALID_NAME",
  "RECORD_TOO_LARGE",
  "PRECONDITION_FAILED",
  "EXCHANGE_NOT_FOUND",
]);

/**
 * Takes the messages of one connection to the exchange, and answers them in their order. Only one batch is in progress,
 * so no later batch follows a failure.
 */
export class ExchangeWaitlist {
  readonly #session: SessionParts;
  readonly #link: ExchangeLink;
  readonly #writer: Pick<WaitlistWriter, "failure">;
  readonly #waiting: { readonly message: Message; readonly done: (outcome: Crossed) => void }[] = [];
  #isRunning = false;

  constructor(session: SessionParts, link: ExchangeLink, writer: Pick<WaitlistWriter, "failure">) {
    this.#session = session;
    this.#link = link;
    this.#writer = writer;
  }

  add(message: Message, done: (outcome: Crossed) => void): void {
    this.#waiting.push({ message, done });
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#session.host.routing.clock.soon(() => void this.#run());
  }

  async #run(): Promise<void> {
    const { caller, permissions, lane, require } = this.#session.call;
    // The session's own signal would end the waits of its last messages.
    const call: SessionCall = { ...ownSessionCall(), caller, lane, require, ...(permissions && { permissions }) };
    // The limit applies to each wait, so that a batch with many copies loses none for the time of its own work.
    const brief: SessionCall = { ...call, remainingMs: () => mqttLimits.qos0CrossingMs };
    while (this.#waiting.length > 0) {
      const messages = this.#nextBatch();
      const batchCall = messages[0]?.qos === 0 ? brief : call;
      const errors = this.#writer.failure === undefined ? await this.#link.publish(messages, batchCall) : undefined;
      for (const [at, { message, done }] of this.#waiting.splice(0, (errors ?? messages).length).entries())
        done(this.#outcomeOf(message, errors?.[at]));
    }
    this.#isRunning = false;
  }

  /**
   * Leading messages with QoS 0 form a batch of their own, because no client repeats them after a long wait. Those
   * behind another QoS must keep their place, and wait with it.
   */
  #nextBatch(): Message[] {
    const messages = this.#waiting.map(({ message }) => message);
    const end = messages.findIndex(({ qos }) => qos > 0);
    return end > 0 ? messages.slice(0, end) : messages;
  }

  #outcomeOf({ qos }: Message, error: QuireError | undefined): Crossed {
    const { host, client, clientId } = this.#session;
    if (this.#writer.failure !== undefined) return { failure: this.#writer.failure };
    if (error === undefined) return {};
    if (error.reason === "PERMISSION_DENIED") return { refusal: error };
    host.routing.mqtt.dropped.count("not_crossed", 1, { clientId, why: error.message });
    // No client repeats a message with QoS 0, so a refusal would only lose it for the MQTT subscribers too.
    if (qos === 0) return {};
    return client.takesProperties && REFUSALS.has(error.reason) ? { refusal: error } : { failure: error };
  }
}
