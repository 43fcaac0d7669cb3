import { createHmac } from "node:crypto";

/**
 * Returns the headers with which a RocketMQ client logs in.
 *
 * @param time milliseconds since 1970, or the text of the header
 */
export function signedHeaders({ id, secret }: { readonly id: string; readonly secret: string }, time: number | string) {
  const dateTime = typeof time === "string" ? time : new Date(time).toISOString().replace(/[-:]|\.\d+/g, "");
  const signature = createHmac("sha1", secret).update(dateTime).digest("hex").toUpperCase();
  return {
    "x-mq-date-time": dateTime,
    authorization: `MQv2-HMAC-SHA1 Credential=${id}, SignedHeaders=x-mq-date-time, Signature=${signature}`,
  };
}
