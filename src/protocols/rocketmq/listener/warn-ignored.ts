/** Parts of requests that have no effect. They are not refused, because programs that send them still work. */
import type { Logger } from "../../../base/ports.ts";
import { warnOnce } from "../../../base/warn-once.ts";

const REMEDIES = {
  "__SHARDINGKEY in a transactional message": "such messages are not ordered; put the key into another property",
  TIMER_DEL_UNIQKEY: "the message is delivered and cancels nothing; use recallMessage with the handle of the send",
  "a delay or TRAN_MSG on a whole batch": "its messages are delivered at once; send them one by one",
  "suspend in ChangeInvisibleDuration": "the attempt counts; raise the attempts of the group",
  "a lower offset from an orderly consumer":
    "the group keeps its offset; to move it back, stop its consumers and use quire group reset",
} as const;

/** Logs one line for each part while the listener runs, with the first topic that it concerns. */
export function warnIgnored(edge: { readonly logger: Logger }, part: keyof typeof REMEDIES, topic: string): void {
  warnOnce(edge.logger, part, { part, topic, remedy: REMEDIES[part] }, "ignored a part of a RocketMQ request");
}
