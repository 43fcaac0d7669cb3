import type { IncomingMessage } from "node:http";
import Negotiator from "negotiator";

/**
 * Returns the offer that the header `Accept` names with the highest weight. Wildcards and parameters do not count:
 * Prometheus names each type with several parameters, which an offer would have to repeat.
 */
export const preferredType = (
  request: Pick<IncomingMessage, "headers">,
  offers: readonly string[],
): string | undefined =>
  new Negotiator(request)
    .mediaTypes()
    .map((type) => type.toLowerCase())
    .find((type) => offers.includes(type));

export const acceptsEncoding = (request: IncomingMessage, encoding: "br" | "gzip"): boolean =>
  new Negotiator(request).encoding([encoding]) !== undefined;
