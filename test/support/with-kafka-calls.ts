import { defineFetchCalls } from "../../src/protocols/kafka/service/fetch-calls.js";
import { defineKafkaCalls } from "../../src/protocols/kafka/service/group-requests.js";
import type { KafkaRouting } from "../../src/protocols/kafka/service/kafka-routing.js";
import type { Routing } from "../../src/server/routing/routing.js";
import { localPeers } from "./local-peers.js";

/** Returns a routing with these parts that answers the requests about Kafka's groups itself. */
export function withKafkaCalls(parts: object): KafkaRouting {
  const routing = { ...parts, peers: localPeers() } as Routing;
  return { ...routing, kafkaCalls: defineKafkaCalls(routing), fetchCalls: defineFetchCalls(routing) };
}
