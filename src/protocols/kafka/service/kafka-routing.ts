import type { Routing } from "../../../server/routing/routing.ts";
import type { FetchCalls } from "./fetch-calls.ts";
import type { KafkaCalls } from "./group-requests.ts";

/** `Routing` with the parts that only Kafka uses. */
export interface KafkaRouting extends Routing {
  readonly kafkaCalls: KafkaCalls;
  readonly fetchCalls: FetchCalls;
}
