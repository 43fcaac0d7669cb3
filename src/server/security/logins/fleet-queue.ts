import { KIB } from "../../../base/limits.ts";
import { FairQueue } from "./fair-queue.ts";
import type { Credentials } from "./login.ts";

/**
 * The checks of one source that pass at a time. Devices with the same password then share a check, and the limits of a
 * slowed source are not reached.
 */
const LANES = 32;
/** Bounds the memory of the queue. Larger credentials go straight to the short queues. */
const LENGTH_MAX = 4 * KIB;

/**
 * Holds the logins of a fleet that connects all at once, in front of the short queues for passwords and JWTs. Those
 * would refuse most of the devices, and have no room left for other clients. A source may have 6,400 logins here, which
 * is about what it can have checked within the time for a login. Its suspected logins count as a source of their own,
 * because they would otherwise occupy all lanes.
 */
export class FleetQueue {
  readonly #lanes = new FairQueue({
    runningMax: Number.POSITIVE_INFINITY,
    waitingMax: 10_000,
    waitingPerSourceMax: 200,
  });
  #lane = 0;

  /** @throws QuireError THROTTLED, or the reason of the signal */
  run<Result>(
    credentials: Credentials,
    source: string,
    signal: AbortSignal,
    check: () => Promise<Result>,
  ): Promise<Result> {
    if (!mayWait(credentials)) return check();
    this.#lane = (this.#lane + 1) % LANES;
    return this.#lanes.run(`${source} ${this.#lane}`, () => (signal.aborted ? Promise.reject(signal.reason) : check()));
  }
}

function mayWait(credentials: Credentials): boolean {
  if (credentials.kind === "jwt") return credentials.secret.length <= LENGTH_MAX;
  return (
    credentials.kind === "password" &&
    credentials.user.length + ("proves" in credentials ? 0 : credentials.password.length) <= LENGTH_MAX
  );
}
