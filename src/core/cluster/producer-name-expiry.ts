import { toQuireError } from "../../base/errors.ts";
import type { Clock, ClusterTime, Logger, Moment, Timer } from "../../base/ports.ts";
import type { Replica } from "../replica/replica-ports.ts";
import type { ProducerNamesAdmin } from "./controller/producers-admin.ts";
import type { MetadataSections } from "./metadata/metadata-sections.ts";
import type { ProducerUses } from "./producer-uses.ts";

export interface ProducerNameExpiryOptions {
  readonly sections: () => Pick<MetadataSections, "producers">;
  readonly uses: ProducerUses;
  /** Records uses through the controller, which may be another broker. */
  readonly report: (producerIds: readonly number[]) => Promise<void>;
  readonly admin: ProducerNamesAdmin;
  /** Returns this broker's replica of the metadata. Only the metadata's leader forgets names. */
  readonly metadata: () => Pick<Replica, "role" | "serving" | "leadership"> | undefined;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly logger: Logger;
  /** The minimum time for which a name must have been unused before it is forgotten. */
  readonly expireMs: number;
}

/** The maximum number of times per `expireMs` that the use of a name is recorded. */
const REPORTS_PER_EXPIRY = 8;
const CHECKS_PER_EXPIRY = 32;
const CHECK_MS_MIN = 100;
const CHECK_MS_MAX = 10_000;
/**
 * The number of checks for which a new controller forgets nothing. Meanwhile, the brokers repeat the reports that
 * failed while there was no controller.
 */
const GRACE_CHECKS = 12;

/** The checks that a controller has made in its term. */
class Checks {
  count = 0;
}

/**
 * Forgets the names of producers that have been unused for `expireMs`. A name is used when it
 * is initialized, and when its id is noted in `ProducerUses`. A batch of a fenced instance counts too, so that the
 * instance stays fenced while it tries to write.
 *
 * Every broker reports the uses that it has noted, but only if the recorded use is older than a fraction of `expireMs`.
 * The recorded use can therefore be that much older than the last one, and the controller waits that much longer. A
 * failed report is repeated at each check. Notes are kept in memory, so a broker that stops loses those that it has not
 * reported yet; the producer's next batch makes up for them.
 *
 * An instance whose name is forgotten continues to write with its id. The next instance gets a new id, and does not
 * fence it.
 */
export class ProducerNameExpiry {
  readonly #options: ProducerNameExpiryOptions;
  /** The time by which the recorded use of a name may be older than its last use. */
  readonly #lagMsMax: number;
  readonly #timer: Timer;
  #busy = false;
  #stopped = false;

  constructor(options: ProducerNameExpiryOptions) {
    this.#options = options;
    this.#lagMsMax = Math.ceil(options.expireMs / REPORTS_PER_EXPIRY);
    const periodMs = Math.min(CHECK_MS_MAX, Math.max(CHECK_MS_MIN, Math.floor(options.expireMs / CHECKS_PER_EXPIRY)));
    this.#timer = options.clock.every(periodMs, () => void this.#check());
  }

  stop(): void {
    this.#stopped = true;
    this.#timer.cancel();
  }

  async #check(): Promise<void> {
    const { time, logger } = this.#options;
    const now = time.now();
    const isTimeKnown = now.earliestMs > 0;
    if (this.#busy || !isTimeKnown) return;
    this.#busy = true;
    try {
      await this.#reportUses(now);
      if (!this.#stopped) await this.#expire(now);
    } catch (thrown) {
      logger.debug(
        { why: toQuireError(thrown).message },
        "could not update the names of producers; the next check tries again",
      );
    } finally {
      this.#busy = false;
    }
  }

  async #reportUses({ latestMs }: Moment): Promise<void> {
    const { sections, uses, report } = this.#options;
    const { named } = sections().producers;
    const due = uses.take().filter((id) => (named.get(id)?.usedMs ?? 0) + this.#lagMsMax <= latestMs);
    if (due.length === 0) return;
    try {
      await report(due);
    } catch (thrown) {
      for (const id of due) uses.note(id);
      throw thrown;
    }
  }

  /** Dates the names without a recorded use, and forgets the unused ones, if this broker is the controller. */
  async #expire({ earliestMs }: Moment): Promise<void> {
    const { sections, metadata, admin, expireMs } = this.#options;
    const replica = metadata();
    if (replica?.role !== "leader" || !replica.serving) return;
    const checks = ++replica.leadership.state(Checks, () => new Checks()).count;
    const { producers } = sections();
    const undated = [...producers.named.values()].filter(({ usedMs }) => usedMs === undefined);
    const usedBeforeMs = earliestMs - expireMs - this.#lagMsMax;
    if (undated.length > 0) await admin.recordProducerUse(undated.map(({ producerId }) => producerId));
    else if (checks > GRACE_CHECKS && producers.usedBefore(usedBeforeMs).length > 0)
      await admin.forgetProducerNames(usedBeforeMs);
  }
}
