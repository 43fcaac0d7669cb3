/**
 * The standards let a client disconnect at control characters and noncharacters (MQTT 5, section 1.5.4). libmosquitto
 * and Paho for Java do, at each redelivery.
 */
import { type MessageProperties, NO_PROPERTIES, type StoredMessage } from "./message.ts";

export const UNWANTED_CHARACTER = /[\p{Control}\p{Noncharacter_Code_Point}]/u;
/** Paho for Java 1.2.1 to 1.2.5 also fails at these characters, such as emoji, in its client for MQTT 3.1.1. */
export const WIDE_CHARACTER = /[\ufdd0-\u{10ffff}]/u;

/** All subscribers get the same object, because they share its encoding. */
const checked = new WeakMap<StoredMessage, StoredMessage>();

const isReadable = (text = ""): boolean => !UNWANTED_CHARACTER.test(text);

/**
 * Returns the message itself, a copy without the properties that have such a character, or undefined if its name has
 * one.
 */
export function deliverable(message: StoredMessage): StoredMessage | undefined {
  if (!isReadable(message.name)) return undefined;
  if (message.properties === NO_PROPERTIES) return message;
  let result = checked.get(message);
  if (result === undefined) {
    const properties = readableProperties(message.properties);
    result = properties === message.properties ? message : { ...message, properties, isShortened: true };
    checked.set(message, result);
  }
  return result;
}

/** Whether a subscriber with MQTT 3.1.1, which has no properties, misses a part of the message. */
export const needsProperties = ({
  properties: { user, contentType, responseName, correlationData },
}: StoredMessage): boolean => (user ?? contentType ?? responseName ?? correlationData) !== undefined;

function readableProperties(properties: MessageProperties): MessageProperties {
  const contentType = isReadable(properties.contentType) ? properties.contentType : undefined;
  const responseName = isReadable(properties.responseName) ? properties.responseName : undefined;
  const user = properties.user?.filter(([name, value]) => isReadable(name) && isReadable(value));
  const isWhole =
    contentType === properties.contentType &&
    responseName === properties.responseName &&
    user?.length === properties.user?.length;
  return isWhole ? properties : { ...properties, contentType, responseName, user };
}
