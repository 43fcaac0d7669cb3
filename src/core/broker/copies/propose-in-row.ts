import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Clock } from "../../../base/ports.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import type { Committed, Proposal, Replica } from "../../replica/replica-ports.ts";
import type { TrafficCounters } from "../partition/partition-traffic.ts";

/** The number of entries that followers get in one message. Heartbeats and other requests run between two slices. */
const SLICE_ENTRIES = 128;

/**
 * Proposes entries that must get consecutive offsets from the present end of the log on. Stops after a refused entry,
 * and if the log has changed between two slices, because the later entries would get other offsets. Calls `done` when
 * every proposed entry has its outcome.
 */
export function proposeInRow(
  { clock, lane, traffic }: { readonly clock: Clock; readonly lane: Lane; readonly traffic: TrafficCounters },
  replica: Replica,
  entries: readonly Proposal[],
  done: (failure: Error | undefined, isPartial: boolean) => void,
): void {
  const { leadership } = replica;
  /** The entries without an outcome, and one more until the last slice. */
  let open = 1;
  let placedCount = 0;
  let isPartial = false;
  let failure: Error | undefined;
  const close = (): void => {
    if (--open === 0) done(failure, isPartial);
  };
  const placed = (): void => {
    placedCount += 1;
  };
  const settle = ({ batch, body }: Proposal, outcome: Committed | Error): void => {
    if (outcome instanceof Error) failure ??= outcome;
    else isPartial = true;
    if (!(outcome instanceof Error) && batch !== undefined)
      traffic.written(replica.replicaSetId, batch.recordCount, body.length);
    close();
  };
  const proposeSlice = (endOffset: number): void => {
    if (!leadership.isLed || replica.log.endOffset !== endOffset)
      failure ??= new QuireError("CONFLICT", "another write or an election came in between");
    const end = Math.min(entries.length, placedCount + SLICE_ENTRIES);
    for (let at = placedCount; at < end && failure === undefined; at++) {
      const entry = entries[at] as Proposal;
      open += 1;
      replica.propose(entry, (outcome) => settle(entry, outcome), { placed, isFollowed: at < end - 1 });
      failure ??= replica.failure;
      assert(failure !== undefined || placedCount === at + 1, "a copy is not proposed from a callback of its replica");
    }
    if (failure !== undefined || end === entries.length) return close();
    const next = replica.log.endOffset;
    clock.soon(() => lane.run(() => proposeSlice(next)));
  };
  proposeSlice(replica.log.endOffset);
}
