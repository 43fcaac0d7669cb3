import { implied, type Permission } from "../../../../base/access/access.ts";
import { QuireError } from "../../../../base/errors.ts";
import { KIB } from "../../../../base/limits.ts";
import { metadataNotRead } from "../../../../base/refusals.ts";
import type { CrossingMessage, JoinedSubscribers } from "../../../../server/routing/crossing.ts";
import { sizeLimitsFor } from "../../../../server/routing/encode-batch.ts";
import type { PlainRecord } from "../../../../server/routing/plain-record.ts";
import { ownSessionCall } from "../../../../server/routing/streams/own-session-call.ts";
import { splitRecords } from "../../../../server/routing/streams/write/split-records.ts";
import { write, writeBacklog } from "../../../../server/routing/streams/write.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { jobOfExpiry } from "../../model/job-of-expiry.ts";
import { bytesOfRecord, isText, type MessageRecord, recordOfMessage } from "../../model/message-record.ts";
import { nameProblem } from "../../model/names.ts";
import type { Source } from "../mappings-port.ts";
import { nameRefusal, propertiesRefusal, sizeRefusal } from "../message-checks.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { expected } from "../retrying.ts";

/** The size up to which messages share a write. */
const WRITE_BYTES = 256 * KIB;

const secondsOf = ({ ttlMs }: CrossingMessage): number | undefined => ttlMs && Math.ceil(ttlMs / 1_000);

/** Every message gets QoS 1, because offline sessions would miss a confirmed one with QoS 0. */
function recordOf(message: CrossingMessage, timestampMs: number): MessageRecord {
  const { name, payload, contentType, correlationData, responseName, headers: user } = message;
  const properties = { contentType, correlationData, responseName, user, expirySeconds: secondsOf(message) };
  return recordOfMessage({ name, payload, qos: 1, retain: false, properties }, "", timestampMs);
}

/** Stores the messages that AMQP clients publish to the exchange, as if MQTT clients had. It needs no listener. */
export class LocalSubscribers implements JoinedSubscribers {
  readonly #routing: MqttRouting;
  /** The calls that wait for the mappings. Later ones wait behind them. */
  #waiting = 0;
  #prepared: Promise<void> | undefined;

  constructor(routing: MqttRouting) {
    this.#routing = routing;
  }

  admits(name: string): boolean {
    const problem = isText(name) ? nameProblem(name) : "is not valid text";
    const why = problem === undefined ? nameRefusal(name)?.message : `the routing key ${problem}`;
    if (why !== undefined) this.#routing.mqtt.dropped.count("not_crossed", 1, { why });
    return why === undefined;
  }

  topicOf(name: string): string {
    return this.#routing.mqtt.mappings.topicOf(name);
  }

  needsOf(operation: "read" | "write", names: readonly string[]): Permission[] {
    return names.flatMap((given) => {
      // A binding takes `#` for an ordinary word, but the `+` of a rule does not cover it.
      const name = given.replaceAll("#", "+");
      return [
        implied({ operation, resource: "mqtt", name }),
        implied({ operation, resource: "topic", name: this.topicOf(name) }),
      ];
    });
  }

  denialOf(names: readonly string[], { permissions }: SessionCall): QuireError | undefined {
    const denial = permissions?.refusal(this.needsOf("write", names));
    if (denial !== undefined) this.#routing.mqtt.dropped.count("not_crossed", 1, { why: denial.message });
    return denial;
  }

  refusalOf(message: CrossingMessage, { permissions }: SessionCall): QuireError | undefined {
    const { name, payload } = message;
    const { mappings, dropped } = this.#routing.mqtt;
    const topic = mappings.topicOf(name);
    const bytes = bytesOfRecord(recordOf(message, 0));
    const refusal =
      permissions?.refusal([
        { operation: "write", resource: "mqtt", name },
        implied({ operation: "write", resource: "topic", name: topic }),
      ]) ??
      sizeRefusal(this.#routing, { topic }, bytes) ??
      propertiesRefusal(bytes, payload);
    // A nack has no text, so only the log can tell the reason.
    if (refusal !== undefined) dropped.count("not_crossed", 1, { why: refusal.message });
    return refusal;
  }

  async publish(messages: readonly CrossingMessage[], call: SessionCall): Promise<Map<number, QuireError>> {
    const { mqtt, time, view } = this.#routing;
    const homeOf = ({ name }: CrossingMessage) => mqtt.mappings.targetOf(name, Buffer.from(name));
    let homes = messages.map(homeOf);
    if (this.#waiting > 0 || homes.includes(undefined)) {
      if (this.#waiting++ === 0) this.#prepared = mqtt.mappings.prepare().catch((thrown) => void expected(thrown));
      await this.#prepared;
      this.#waiting -= 1;
      homes = messages.map(homeOf);
    }
    const refusals = new Map<number, QuireError>();
    const bySource = new Map<Source, (PlainRecord & { readonly position: number })[]>();
    const nowMs = time.now().latestMs;
    for (const [position, message] of messages.entries()) {
      const home = homes[position];
      const job = jobOfExpiry(secondsOf(message));
      const record = { ...recordOf(message, nowMs), job, position };
      if (home === undefined) refusals.set(position, metadataNotRead(view.self));
      else bySource.getOrInsert(home, []).push(record);
    }
    // The rules for MQTT topics replace those of their Quire topic.
    const writing = { ...ownSessionCall(call.signal), lane: call.lane, subscriptions: call.subscriptions };
    const writes = [...bySource].flatMap(([source, records]) =>
      splitRecords(records, this.#writeBytesMax(source)).map(async ({ part }) => {
        const { topic, topicId, partition } = source;
        const outcome = await write(this.#routing, topic, part, writing, { topicId, partition }).then(
          (parts) => parts[0]?.outcome,
          expected,
        );
        if (outcome instanceof QuireError) for (const { position } of part) refusals.set(position, outcome);
      }),
    );
    await Promise.all(writes);
    return refusals;
  }

  backlog(call: SessionCall): Promise<void> | undefined {
    return this.#waiting > 0 ? this.#prepared : writeBacklog(this.#routing, call);
  }

  #writeBytesMax({ topic }: Source): number {
    const { view, writer } = this.#routing;
    return Math.min(WRITE_BYTES, sizeLimitsFor({ limits: writer.limits, view }, topic).batchBytesMax);
  }
}
