import { indexPlus, type LogIndex } from "../../../src/base/ids.ts";
import type { LogPosition } from "../../../src/core/consensus/types.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import { factsOf } from "./entry-facts.ts";
import type { EntryFacts, FinalReplica } from "./observations.ts";

const READ_BYTES = 1 << 20;

/** Reads the whole log of a replica at the end of a run. */
export async function finalReplica(replica: LocalReplica): Promise<FinalReplica> {
  const {
    log,
    replicaId,
    role,
    term: inTerm,
    commitIndex,
    appliedIndex,
    highWatermark,
    serving,
    configuration,
    failure,
  } = replica;
  const { lastIndex } = log;
  const { start, entries } = await entriesThrough(lastIndex, log);
  const isInDoubt = log.doubt !== undefined;
  return {
    replicaId,
    role,
    term: inTerm,
    commitIndex,
    appliedIndex,
    highWatermark,
    serving,
    configuration,
    failure,
    isInDoubt,
    start,
    lastIndex,
    entries,
    matchOf: (id) => replica.matchOf(id),
  };
}

/** Reads the log up to `last`. Starts again if the log drops its first entries meanwhile. */
async function entriesThrough(
  last: LogIndex,
  log: LocalReplica["log"],
): Promise<{ start: LogPosition; entries: EntryFacts[] }> {
  for (;;) {
    const start = log.logStart;
    const entries: EntryFacts[] = [];
    try {
      for (let next = indexPlus(start.index, 1); next <= last; next = indexPlus(start.index, entries.length + 1)) {
        for (const frame of await log.read(next, last, READ_BYTES)) entries.push(factsOf(frame));
      }
      return { start, entries };
    } catch (error) {
      if (log.logStart.index === start.index) throw error;
    }
  }
}
