import { describeDisk, isWritable } from "../base/cluster/disk-health.ts";
import { QuireError } from "../base/errors.ts";
import type { Clock, Logger, Timer } from "../base/ports.ts";
import { isAvoided } from "../core/cluster/is-avoided.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { DiskMonitor } from "../core/storage/health/disk-monitor.ts";
import type { SocketServer } from "../server/listener/socket-server.ts";

/** A disk that hangs for a shorter time costs no client its connection. */
const HUNG_MS_MAX = 10_000;

interface SendClientsAwayParts {
  readonly view: LocalView;
  readonly disk: Pick<DiskMonitor, "sickForMs" | "watch">;
  readonly sockets: Pick<SocketServer, "turnAway">;
  /** The setting `clients.failFast`. Without it, clients wait for a disk that hangs, because it may return. */
  readonly failsFast: boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Closes and refuses the connections of protocols while this broker's disk keeps it from following the metadata, and
 * other brokers are well. These clients leave a broker only when their connection ends. Returns the function that
 * stops this.
 */
export function sendClientsAway({ view, disk, sockets, failsFast, clock, logger }: SendClientsAwayParts): () => void {
  let hung: Timer | undefined;
  let hasHungTooLong = false;
  let isTurningAway = false;
  const review = (): void => {
    const health = view.diskHealthOf(view.self);
    const isSick = disk.sickForMs !== undefined && isAvoided(view, view.self);
    if (failsFast && isSick && !isWritable(health)) {
      hung ??= clock.after(HUNG_MS_MAX, () => {
        hasHungTooLong = true;
        review();
      });
    } else {
      hung?.cancel();
      hung = undefined;
      hasHungTooLong = false;
    }
    // A partition that no other broker can lead is still read here.
    const mustTurnAway = isSick && (!view.ready || (hasHungTooLong && view.ledBy(view.self).size === 0));
    if (mustTurnAway === isTurningAway) return;
    isTurningAway = mustTurnAway;
    const why = `${describeDisk(view.self, health)}; connect to another broker`;
    if (mustTurnAway) logger.warn({ health }, "closing the connections of protocols, so that their clients move on");
    sockets.turnAway(mustTurnAway ? new QuireError("SHUTTING_DOWN", why) : undefined);
  };
  const watches = [view.watch(review), disk.watch(review)];
  review();
  return () => {
    for (const unwatch of watches) unwatch();
    hung?.cancel();
  };
}
