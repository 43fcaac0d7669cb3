import { backupLimits } from "../../../base/limits.ts";
import type { GroupState } from "../queues/state/group-state.ts";
import type { DeadLetter } from "../queues/state/queue-steps.ts";
import type { CapturedJobs } from "./backup-port.ts";

/** Returns a page of the finished jobs from `from` to `end`. */
export function finishedJobs(
  group: GroupState,
  from: number,
  end: number,
  { withoutDeadLetters = false } = {},
): CapturedJobs {
  const dead = withoutDeadLetters ? [] : group.dead.offsets.list(from, backupLimits.deadLettersAtOnce + 1);
  let to = Math.min(end, dead[backupLimits.deadLettersAtOnce] ?? end);
  const finished: [number, number][] = [];
  for (let first = group.nextFinished(from); first < to;) {
    if (finished.length === backupLimits.rangesAtOnce) {
      to = first;
      break;
    }
    const after = Math.min(to, group.nextUnfinished(first));
    finished.push([first, after]);
    first = group.nextFinished(after);
  }
  const deadLetters = dead
    .filter((offset) => offset < to)
    .map((offset) => ({ offset, ...(group.dead.get(offset) as DeadLetter) }));
  return { finished, deadLetters, next: to < end ? to : 0 };
}
