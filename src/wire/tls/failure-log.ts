import type { Clock } from "../../base/ports.ts";

const PERIOD_MS = 60_000;
const LINES_PER_PERIOD_MAX = 20;

/** Receives the address of the other side, why the connection has failed, and further fields for the log. */
export type ReportFailure = (address: string, why: string, about?: object) => void;

/**
 * Limits the lines about failed connections, which are repeated many times a second and which any stranger can cause.
 * Each failure is logged once a minute. `omitted` counts the failures since the previous line.
 */
export function limitFailureLog(
  clock: Clock,
  log: (fields: { address: string; why: string; omitted?: number }) => void,
): ReportFailure {
  const logged = new Set<string>();
  let periodEndMs = Number.NEGATIVE_INFINITY;
  let omitted = 0;
  return (address, why, about) => {
    if (clock.monotonicMs() >= periodEndMs) {
      periodEndMs = clock.monotonicMs() + PERIOD_MS;
      logged.clear();
    }
    const key = `${address} ${why}`;
    if (logged.has(key) || logged.size >= LINES_PER_PERIOD_MAX) {
      omitted += 1;
      return;
    }
    logged.add(key);
    log({ address, ...about, why, ...(omitted > 0 && { omitted }) });
    omitted = 0;
  };
}
