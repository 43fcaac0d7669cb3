import { formatClock, formatDay, UNKNOWN } from "../model/format.js";
import { formatFromNow } from "../model/queues.js";
import { measuredMs } from "../shell/cluster.js";
import { zone } from "../shell/preferences.js";

interface FromNowProps {
  readonly timeMs: number | undefined;
  /** Whether the time is known to have passed. It can still be later than the cluster's last measurement. */
  readonly isPast?: boolean;
}

/** A time as its distance from the present. The pointer shows the exact time. */
export function FromNow({ timeMs, isPast = false }: FromNowProps) {
  if (timeMs === undefined) return <>{UNKNOWN}</>;
  const nowMs = isPast ? Math.max(timeMs, measuredMs()) : measuredMs();
  return (
    <span title={`${formatDay(timeMs, zone.value)}, ${formatClock(timeMs, zone.value)}`}>
      {formatFromNow(timeMs, nowMs)}
    </span>
  );
}
