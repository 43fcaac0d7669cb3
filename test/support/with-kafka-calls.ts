import { defineFetchCalls } from "../../src/protocols/kafka/service/fetch-calls.ts";
import { defineKafkaCalls } from "../../src/protocols/kafka/service/group-requests.ts";
import type { KafkaRouting } from "../../src/protocols/kafka/service/kafka-routing.ts";
import type { Routing } from "../../src/server/routing/routing.ts";
import { localPeers } from "./local-peers.ts";

/** Returns a routing with these parts that answers the requests about Kafka's groups itself. */
export function withKafkaCalls(parts: object): KafkaRouting {
  const routing = { ...parts, peers: localPeers() } as Routing;
  return { ...routing, kafkaCalls: defineKafkaCalls(routing), fetchCalls: defineFetchCalls(routing) };
}
