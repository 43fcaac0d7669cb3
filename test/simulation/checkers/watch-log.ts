import { type LogIndex, logIndex, type ReplicaId } from "../../../src/base/ids.ts";
import type { LogPosition } from "../../../src/core/consensus/types.ts";
import type { Log } from "../../../src/core/storage/log.ts";
import type { DurableEntries } from "./durable-entries.ts";
import { factsOf } from "./entry-facts.ts";
import type { ReplicaSetChecker } from "./replica-set-checker.ts";

export interface LogWatch {
  readonly id: ReplicaId;
  readonly checker: ReplicaSetChecker;
  /** Whether the process of the replica is alive. What its code does to the log after its death reaches no disk. */
  readonly isAlive: () => boolean;
  readonly isLeader: () => boolean;
  /**
   * Calls `observe` for the replicas of the set, because the event that changes the log may also have committed or
   * applied the entries that allow it.
   */
  readonly observe: () => void;
  /** Finds the entries on the simulated disk, where there is one. */
  readonly durable?: DurableEntries;
}

/** Wraps the members of a log, so that the checker learns of each change, even if the process dies during the call. */
export function watchLog(log: Log, { id, checker, isAlive, isLeader, observe, durable }: LogWatch): void {
  const { append, truncate, reset } = log;
  log.append = (frames) => {
    const wasAlive = isAlive();
    append.call(log, frames);
    durable?.appended(frames);
    if (wasAlive) checker.appended(id, frames.map(factsOf));
  };
  log.truncate = (from: LogIndex) => {
    const wasAlive = isAlive();
    truncate.call(log, from);
    durable?.truncated(from);
    if (wasAlive) checker.truncated(id, from, isLeader());
  };
  const startOf = (): LogPosition => Reflect.get(Object.getPrototypeOf(log), "logStart", log);
  let knownStart = startOf();
  // `dropThrough` may wait for a sync before it drops. It reads the new start for its result before it changes a file,
  // so this getter sees each drop when it happens. The end of the call is too late for a process that dies during it.
  Object.defineProperty(log, "logStart", {
    get: (): LogPosition => {
      const start = startOf();
      if (start.index <= knownStart.index) return start;
      knownStart = start;
      if (isAlive()) {
        observe();
        checker.dropped(id, start);
      }
      return start;
    },
  });
  log.reset = (start, startOffset) => {
    const done = reset.call(log, start, startOffset);
    knownStart = startOf();
    durable?.truncated(logIndex(0));
    if (isAlive()) {
      observe();
      checker.snapshotInstalled(id, start, isLeader());
    }
    return done.then(() => {
      if (isAlive()) checker.synced(id, start);
    });
  };
}
