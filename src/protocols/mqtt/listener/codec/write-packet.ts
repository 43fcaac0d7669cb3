/** Encodes the packets of the broker. */
import { NO_PROPERTIES, type StoredMessage } from "../../model/message.ts";
import type { Delivery } from "../../service/session-port.ts";
import { packetLimits } from "../packet-limits.ts";
import { varintBytes, writeVarint } from "./fields.ts";
import { Head, type Version } from "./packets.ts";
import { bytesOfProperties, type Properties, writeProperties, writeSized } from "./properties.ts";

/** Encodes any packet but PUBLISH from the bytes before and behind its properties. MQTT 3.1.1 has no properties. */
export function encodeControl(
  head: number,
  before: readonly number[],
  properties: Properties | undefined,
  behind: readonly number[] = [],
): Buffer {
  const propertyBytes = properties === undefined ? 0 : bytesOfProperties(properties);
  const length =
    before.length + (properties === undefined ? 0 : varintBytes(propertyBytes) + propertyBytes) + behind.length;
  const packet = Buffer.allocUnsafe(1 + varintBytes(length) + length);
  const at = writeVarint(packet, length, packet.writeUInt8(head));
  packet.set(before, at);
  if (properties !== undefined)
    writeProperties(packet, properties, writeVarint(packet, propertyBytes, at + before.length));
  packet.set(behind, packet.length - behind.length);
  return packet;
}

/** A PUBLISH for any packet id. */
export interface EncodedPublish {
  readonly bytes: number;
  readonly start: Buffer;
  /** Undefined with QoS 0, which has no packet id. */
  readonly behindId: Buffer | undefined;
  /** Undefined if the other parts contain the payload. */
  readonly largePayload: Buffer | undefined;
  readonly expirySeconds: number | undefined;
}

const flagsOf = ({ isDuplicate, qos, retain }: Delivery): number =>
  (isDuplicate && qos > 0 ? 8 : 0) | (qos << 1) | (retain ? 1 : 0);

/** @param name empty if the client knows the alias */
export function encodePublish(
  delivery: Delivery,
  version: Version,
  alias?: number,
  name = delivery.message.name,
): EncodedPublish {
  const { message, qos, identifiers, expirySeconds } = delivery;
  const { payload } = message;
  const isBare =
    version === 4 ||
    (message.properties === NO_PROPERTIES && identifiers.length === 0 && (alias ?? expirySeconds) === undefined);
  const properties = isBare ? NO_PROPERTIES : { ...message.properties, expirySeconds, identifiers, alias };
  const propertyBytes = bytesOfProperties(properties);
  const idBytes = qos === 0 ? 0 : 2;
  const length =
    2 +
    Buffer.byteLength(name) +
    idBytes +
    (version === 5 ? varintBytes(propertyBytes) + propertyBytes : 0) +
    payload.length;
  const bytes = 1 + varintBytes(length) + length;
  const largePayload = payload.length >= packetLimits.sharedPayloadBytes ? payload : undefined;
  const packet = Buffer.allocUnsafe(bytes - idBytes - (largePayload?.length ?? 0));
  packet[0] = Head.publish | flagsOf(delivery);
  const idAt = writeSized(packet, name, writeVarint(packet, length, 1));
  const payloadAt =
    version === 5 ? writeProperties(packet, properties, writeVarint(packet, propertyBytes, idAt)) : idAt;
  if (largePayload === undefined) packet.set(payload, payloadAt);
  if (qos === 0) return { bytes, start: packet, behindId: undefined, largePayload, expirySeconds };
  return { bytes, start: packet.subarray(0, idAt), behindId: packet.subarray(idAt), largePayload, expirySeconds };
}

/** Encodes a message once for all subscribers that get it with the same version, flags and Subscription Identifier. */
export class SharedEncodings {
  readonly #variants = new Map<number, Map<StoredMessage, EncodedPublish>>();

  of(delivery: Delivery, version: Version): EncodedPublish {
    const { message, identifiers, expirySeconds } = delivery;
    if (identifiers.length > 1) return encodePublish(delivery, version);
    const variant = flagsOf(delivery) + (version === 4 ? 0 : 16 * (1 + (identifiers[0] ?? 0)));
    let messages = this.#variants.get(variant);
    if (messages === undefined) {
      messages = new Map();
      this.#variants.set(variant, messages);
    }
    const known = messages.get(message);
    if (known !== undefined && known.expirySeconds === expirySeconds) return known;
    const encoded = encodePublish(delivery, version);
    messages.set(message, encoded);
    return encoded;
  }

  clear(): void {
    if (this.#variants.size > 0) this.#variants.clear();
  }
}
