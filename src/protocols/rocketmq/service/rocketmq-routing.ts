import type { Routing } from "../../../server/routing/routing.js";
import type { HalfCalls } from "./half-requests.js";
import type { LiveProducers } from "./live-producers.js";
import { type Companions } from "./delays/companions.js";

/** `Routing` with the parts that only RocketMQ uses. */
export interface RocketmqRouting extends Routing {
  readonly liveProducers: LiveProducers;
  readonly companions: Companions;
  readonly halfCalls: HalfCalls;
}
