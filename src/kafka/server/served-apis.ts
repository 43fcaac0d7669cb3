import type { KafkaEdge, ServedApi } from "./api.js";

/** Each area has one line. The listener itself answers ApiVersions and the requests of SASL. */
const AREAS: readonly ((edge: KafkaEdge) => ServedApi[])[] = [
  // Areas, in the order of the alphabet.
];

export const servedApis = (edge: KafkaEdge): ServedApi[] => AREAS.flatMap((area) => area(edge));
