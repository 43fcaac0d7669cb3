import { formatClock, formatDay, UNKNOWN } from "../model/format.ts";
import { formatFromNow } from "../model/queues.ts";
import { measuredMs } from "../shell/cluster.ts";
import { zone } from "../shell/preferences.ts";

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
