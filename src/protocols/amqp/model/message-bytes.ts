import type { AmqpMessage } from "./message.js";
import { tableBytes } from "./table-codec.js";

/** The size of a message's body and encoded headers. */
export const messageBytes = ({ body, properties: { headers = [] } }: AmqpMessage): number =>
  body.length + tableBytes(headers);
