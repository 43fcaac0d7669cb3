import { implied, type Permission } from "../../../../base/access/access.ts";
import type { Author } from "../../../../base/access/authors.ts";
import { countdown } from "../../../../base/call-context.ts";
import type { QuireError } from "../../../../base/errors.ts";
import type { JoinedExchange, MessageForExchange } from "../../../../server/routing/crossing.ts";
import { authorCall } from "../../../../server/routing/streams/author-call.ts";
import type { FurtherNeeds } from "../../../../server/security/name-access.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { Message } from "../../model/message.ts";
import { mayBeHeader, messageOfRecord } from "../../model/message-record.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { OutboxEntry } from "../../state/sessions/publish-outbox.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { retrying } from "../retrying.ts";

/** Passes the messages and wills of MQTT clients to the exchange that `mqtt.exchange` names. */
export class ExchangeLink {
  readonly #routing: MqttRouting;
  readonly #exchange: JoinedExchange;

  constructor(routing: MqttRouting, exchange: JoinedExchange) {
    this.#routing = routing;
    this.#exchange = exchange;
  }

  /** `a.b` has the same routing key as `a/b`, and must not get around a denial of that. */
  readonly needs: FurtherNeeds = (operation, name, clientId) => {
    const needed = this.#exchange.needs[operation];
    if (operation === "read" || !name.includes(".")) return needed;
    return [...needed, implied({ operation, resource: "mqtt", name: name.replaceAll(".", "/"), clientId })];
  };

  /** See `JoinedExchange.publish`. */
  publish(messages: readonly Message[], call: SessionCall): Promise<readonly (QuireError | undefined)[]> {
    return this.#exchange.publish(
      messages.map((message) => this.#convert(message)),
      call,
    );
  }

  /**
   * Returns false if a rule denies the will. No client could repeat a will that a queue refuses, so MQTT subscribers
   * still get that one. The wait has a deadline, because it holds up the outbox and the CONNECT of the device.
   *
   * @throws QuireError the reason of the signal
   */
  async sendWill({ name, record, clientId, caller, timestampMs }: OutboxEntry, signal: AbortSignal): Promise<boolean> {
    const routing = this.#routing;
    const call = authorCall(routing, caller as Author | undefined);
    if (call.permissions?.refusal(this.needs("write", name, clientId)) !== undefined) return false;
    const { key, value, headers } = routing.mqttBroker.records.decode(Buffer.from(record, "base64"));
    const will = messageOfRecord({ key, value, headers, timestampMs }, 0) as Message;
    const remainingMs = countdown(routing.clock, mqttLimits.willCrossingMs);
    const refusal = await retrying(routing, signal, async () => {
      // Writes with the same signal would wait for each other's queues.
      const [outcome] = await this.publish([will], { ...call, signal: AbortSignal.any([signal]), remainingMs });
      if ((outcome?.reason === "NOT_READY" || outcome?.reason === "SHUTTING_DOWN") && remainingMs() > 0) throw outcome;
      return outcome;
    });
    signal.throwIfAborted();
    if (refusal?.reason === "PERMISSION_DENIED") return false;
    if (refusal !== undefined) routing.mqtt.dropped.count("not_crossed", 1, { clientId, why: refusal.message });
    return true;
  }

  #convert({ name, payload, qos, properties }: Message): MessageForExchange {
    const { contentType, correlationData, responseName, expirySeconds, user = [] } = properties;
    const topic = this.#routing.mqtt.mappings.topicOf(name);
    const toRead: Permission[] = [
      implied({ operation: "read", resource: "mqtt", name }),
      implied({ operation: "read", resource: "topic", name: topic }),
    ];
    return {
      name,
      payload,
      contentType,
      correlationData,
      responseName,
      toRead,
      ttlMs: expirySeconds && expirySeconds * 1_000,
      headers: user.filter(([key]) => mayBeHeader(key)),
      isAcknowledged: qos > 0,
    };
  }
}
