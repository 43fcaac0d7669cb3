import type { IncomingHttpHeaders } from "node:http2";

const TIMEOUT_KEY = "grpc-timeout";
const HOUR_MS = 3_600_000;
/** A timeout in a smaller unit cannot reach the maximum with the eight digits that gRPC allows. */
const UNIT_MS: Readonly<Record<string, number>> = { H: HOUR_MS, M: 60_000, S: 1_000 };
/** Some hours less than the longest timer, 2^31 - 1 ms, because a call may continue shortly after its deadline. */
const TIMEOUT_MS_MAX = 24 * 24 * HOUR_MS;

/**
 * Turns a call whose deadline is more than 24 days away into one without a deadline. @grpc/grpc-js 1.14 cuts the
 * timeout to 32 bits, and would end such a call too early, often at once.
 */
export function dropDistantDeadline(headers: IncomingHttpHeaders): void {
  const timeout = headers[TIMEOUT_KEY];
  if (typeof timeout !== "string") return;
  if (Number(timeout.slice(0, -1)) * (UNIT_MS[timeout.slice(-1)] ?? 0) > TIMEOUT_MS_MAX) delete headers[TIMEOUT_KEY];
}
