import type { Routing } from "../../../server/routing/routing.js";
import type { FetchCalls } from "./fetch-calls.js";
import type { KafkaCalls } from "./group-requests.js";

/** `Routing` with the parts that only Kafka uses. */
export interface KafkaRouting extends Routing {
  readonly kafkaCalls: KafkaCalls;
  readonly fetchCalls: FetchCalls;
}
