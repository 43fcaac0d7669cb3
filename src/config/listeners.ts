/** The table of listeners: the protocols that a broker can serve beside gRPC, each on a port of its own. */
import { KAFKA_LEVEL } from "../base/feature-level.js";

export interface ListenerRow<Name extends string = string> {
  /** The section of the protocol's settings, its flag of `quire dev`, and its key in the addresses of a broker. Lower-case letters and digits. */
  readonly name: Name;
  /** The name of the protocol in texts for people. */
  readonly title: string;
  /** The port that the clients of the protocol expect. */
  readonly usualPort: number;
  /** The feature level that a cluster needs to serve the protocol. */
  readonly featureLevel: number;
}

export const listeners = [{ name: "kafka", title: "Kafka", usualPort: 9092, featureLevel: KAFKA_LEVEL }] as const satisfies readonly ListenerRow[];

export type ProtocolName = (typeof listeners)[number]["name"];
