import type { NodeId } from "../../../base/ids.ts";
import type { Steps } from "./balance-types.ts";
import { crowdingChange, type Draft, type Holder, type Row, sizeClass } from "./draft.ts";

/** Smaller replicas stay, because a disk that something else fills would otherwise lose all its replicas in vain. */
const REPLICA_BYTES_MIN = 1_000_000;

/** Moves replicas off each of the brokers until they sum up to its excess, each to the broker with the most room. */
export function* relieveDisks(draft: Draft, excessBytes: ReadonlyMap<NodeId, number>): Steps {
  const receivers = draft.holders.filter(({ nodeId }) => !excessBytes.has(nodeId));
  for (const [from, descending] of yield* replicasBySize(draft, excessBytes)) {
    let leftBytes = excessBytes.get(from.nodeId) ?? 0;
    const tryToMove = (row: Row): void => {
      const possible = receivers.filter((to) => draft.canReceive(row, to) && crowdingChange(row, from, to) <= 0);
      if (possible.length === 0) return;
      const roomiest = possible.reduce((most, to) => (to.roomBytes > most.roomBytes ? to : most));
      draft.move(row, from, roomiest);
      leftBytes -= row.partition.bytes;
    };
    // The largest replicas that do not exceed the need give the fewest moves. The smallest of the others covers the
    // rest.
    for (const row of descending) {
      if (row.partition.bytes <= leftBytes) tryToMove(row);
      yield;
    }
    for (const row of descending.toReversed()) {
      if (leftBytes > 0 && row.holders.includes(from)) tryToMove(row);
      yield;
    }
  }
}

/** Returns the rows of each broker with an excess, the largest first. */
function* replicasBySize(draft: Draft, excessBytes: ReadonlyMap<NodeId, number>): Steps<Map<Holder, Row[]>> {
  const classes = new Map<Holder, Row[][]>(
    draft.holders.flatMap((holder) => (excessBytes.has(holder.nodeId) ? [[holder, []]] : [])),
  );
  for (const row of draft.rows) {
    const { bytes } = row.partition;
    for (const ofHolder of bytes < REPLICA_BYTES_MIN
      ? []
      : row.holders.flatMap((holder) => (classes.has(holder) ? [classes.get(holder) ?? []] : []))) {
      const rows = ofHolder[sizeClass(bytes)] ?? [];
      ofHolder[sizeClass(bytes)] = rows;
      rows.push(row);
    }
    yield;
  }
  // `flat` skips the classes without rows.
  return new Map([...classes].map(([holder, ofHolder]) => [holder, ofHolder.flat().reverse()]));
}
