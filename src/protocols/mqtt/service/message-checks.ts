/** Decides whether and where a message of a client can be stored. */
import { QuireError } from "../../../base/errors.ts";
import { KIB, limits } from "../../../base/limits.ts";
import { metadataNotRead } from "../../../base/refusals.ts";
import { shown } from "../../../base/shown.ts";
import { LARGE_RECORD_REMEDY } from "../../../base/topics/size-limits.ts";
import { sizeLimitsFor } from "../../../server/routing/encode-batch.ts";
import { UNWANTED_CHARACTER } from "../model/deliverable.ts";
import { DEFAULT_MQTT_TOPIC } from "../model/mapping.ts";
import { mqttLimits } from "../model/mqtt-limits.ts";
import { sizeProblem } from "../model/names.ts";
import { mqttOf } from "../state/mappings/mqtt-mappings.ts";
import type { Source } from "./mappings-port.ts";
import type { MqttRouting } from "./mqtt-routing.ts";

/** Like `Mappings.targetOf`, and creates the default topic if it is missing. @throws QuireError */
export async function preparedHome({ mqtt: { mappings }, view }: MqttRouting, name: string): Promise<Source> {
  await mappings.prepare();
  const home = mappings.targetOf(name, Buffer.from(name));
  if (home === undefined) throw metadataNotRead(view.self);
  return home;
}

export function textRefusal(kind: "name" | "filter", text: string): QuireError | undefined {
  const problem = sizeProblem(text);
  return problem === undefined
    ? undefined
    : new QuireError("INVALID_NAME", `the ${kind} ${shown(text)} ${problem}; shorten it`);
}

/** A bridge reports its state below this prefix, also with its will. */
export const BRIDGE_STATES = "$SYS/broker/connection/";

/** Tools trust the rest of `$SYS` to come from the broker, and nobody could subscribe to a name below `$share`. */
const isReserved = (name: string): boolean =>
  name.startsWith("$") && (name.startsWith("$share/") || (name.startsWith("$SYS/") && !name.startsWith(BRIDGE_STATES)));

export function nameRefusal(name: string): QuireError | undefined {
  if (UNWANTED_CHARACTER.test(name)) {
    return new QuireError(
      "INVALID_NAME",
      `the MQTT topic ${shown(name)} has a control character or noncharacter, ` +
        "at which subscribers disconnect; remove it",
    );
  }
  if (!isReserved(name)) return textRefusal("name", name);
  return new QuireError(
    "INVALID_NAME",
    `the MQTT topic ${shown(name)} is reserved, like all below $SYS and $share; use another one`,
  );
}

export const tooLarge = (bytes: number, limit: number, remedy: string): QuireError =>
  new QuireError(
    "RECORD_TOO_LARGE",
    `the message takes ${bytes} bytes with its MQTT topic and properties; the limit is ${limit} ${remedy}`,
    {
      details: { bytes, limit },
    },
  );

/** The default topic is created at its first use. Until then, the limit that it will get counts. */
function recordLimitOf(routing: MqttRouting, topic: string): number {
  const ofBroker = routing.writer.limits;
  const sizes = sizeLimitsFor({ limits: ofBroker, view: routing.view }, topic);
  const isUncreated = sizes === ofBroker && topic === DEFAULT_MQTT_TOPIC;
  const planned = isUncreated ? raisedRecordBytesMax(routing) : undefined;
  return planned ?? Math.min(sizes.recordBytesMax, sizes.batchBytesMax);
}

/**
 * Returns the `recordBytesMax` with which the default topic is created, if it gets one. A client of MQTT 3.1.1 cannot
 * be told that a message is too large, and sends it again on each connection.
 */
export function raisedRecordBytesMax({ mqttBroker: { config } }: MqttRouting): number | undefined {
  const recordBytesMax = Math.min(limits.largeRecordBytes, config.packetBytesMax + RECORD_OVERHEAD_BYTES);
  return recordBytesMax > limits.recordBytes ? recordBytesMax : undefined;
}

/**
 * By this much and the client id, a record can be larger than its PUBLISH: by its headers, and by an MQTT topic that an
 * alias replaces.
 */
const RECORD_OVERHEAD_BYTES = KIB + mqttLimits.nameBytes;

/**
 * The topic with the smallest records decides, because CONNACK has one size for all MQTT topics.
 *
 * @param mayBeStored whether QoS 2 may pass the outbox of a coordinator
 */
export function storablePacketBytes(routing: MqttRouting, clientId: string, mayBeStored: boolean): number {
  let limit = recordLimitOf(routing, DEFAULT_MQTT_TOPIC);
  for (const { topic } of mqttOf(routing.view).mappings) limit = Math.min(limit, recordLimitOf(routing, topic));
  if (mayBeStored) limit = Math.min(limit, limits.batchBytes);
  return Math.max(KIB, limit - RECORD_OVERHEAD_BYTES - Buffer.byteLength(clientId));
}

export function sizeRefusal(
  routing: MqttRouting,
  { topic }: Pick<Source, "topic">,
  bytes: number,
): QuireError | undefined {
  const limit = recordLimitOf(routing, topic);
  return bytes <= limit ? undefined : tooLarge(bytes, limit, `in topic ${topic}; ${LARGE_RECORD_REMEDY}`);
}

/** A topic with large records does not raise this limit. */
export function propertiesRefusal(bytes: number, payload: Buffer): QuireError | undefined {
  const limit = limits.keyAndHeadersBytes;
  return bytes - payload.length > limit
    ? tooLarge(bytes, limit, "without the payload; send fewer properties")
    : undefined;
}
