import { countdown, ownCall } from "../../../base/call-context.js";
import { askEach, type CommittedAt } from "./group-requests.js";
import type { KafkaGroupLagsOptions } from "./kafka-group-lags.js";
import type { KafkaRouting } from "./kafka-routing.js";

/** The time limit for the answers of the leaders. */
const LAGS_MS_MAX = 2_000;

/** Asks the leaders of the partitions how far behind these offsets are. */
export function askLags(
  routing: KafkaRouting,
  offsets: readonly CommittedAt[],
): ReturnType<KafkaGroupLagsOptions["lagsAt"]> {
  const requests = offsets.map(({ topic, partition, offset }) => ({ kind: "lag", topic, partition, offset }) as const);
  return askEach<"lag">(routing, requests, ownCall(countdown(routing.clock, LAGS_MS_MAX)));
}
