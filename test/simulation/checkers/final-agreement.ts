/** The rules for a replica set at the end of a run, when it has had time to settle after the faults. */
import type { Offset } from "../../../src/base/ids.ts";
import type { KnownEntries } from "./known-entries.ts";
import type { Acknowledgement, EntryFacts, FinalReplica, SettlingReplica } from "./observations.ts";
import type { Problem } from "./violation.ts";

/**
 * Returns why a replica set has not settled, or undefined. A settled set has a serving leader, no reconfiguration, and
 * all entries on every member.
 */
export function whyUnsettled(replicas: readonly SettlingReplica[]): string | undefined {
  const leader = leaderOf(replicas);
  if (leader === undefined || !leader.serving)
    return `no leader serves among ${replicas.map(({ replicaId, role, term }) => `${replicaId} (${role}, term ${term})`).join(", ")}`;
  const { configuration, commitIndex } = leader;
  if (configuration.incoming !== undefined)
    return `the reconfiguration to replicas ${configuration.incoming.voters.map((voter) => voter.replicaId).join(", ")} has not ended`;
  const last = leader.lastIndex;
  if (commitIndex !== last)
    return `leader ${leader.replicaId} has entries up to ${last} and has committed ${commitIndex}`;
  for (const { replicaId: id } of [...configuration.voters, ...configuration.learners]) {
    const member = replicas.find((replica) => replica.replicaId === id);
    if (member === undefined) return `replica ${id} is missing`;
    if (member.failure !== undefined) return `replica ${id} has failed: ${member.failure.message}`;
    if (member.isInDoubt) return `replica ${id} is still in doubt`;
    const { commitIndex: commit, appliedIndex: applied } = member;
    if (member.lastIndex !== last || commit !== last || applied !== last)
      return `replica ${id} has entries up to ${member.lastIndex}, committed ${commit}, applied ${applied}; the leader has ${last}`;
  }
  return undefined;
}

interface Expectations {
  readonly known: KnownEntries;
  readonly acknowledgements: readonly Acknowledgement[];
  readonly trimmedBefore: Offset;
}

/**
 * Compares all logs with that of the leader and with the entries that were appended, and the leader's log with all
 * acknowledgements.
 */
export function finalLogProblem(
  replicas: readonly FinalReplica[],
  { known, acknowledgements, trimmedBefore }: Expectations,
): Problem | undefined {
  const leader = leaderOf(replicas);
  if (leader === undefined) return undefined;
  const { voters, learners } = leader.configuration;
  const members = new Set([...voters, ...learners].map((member) => member.replicaId));
  const byIndex = new Map(leader.entries.map((entry) => [entry.index, entry]));
  for (const { replicaId, entries } of replicas) {
    if (!members.has(replicaId)) continue;
    for (const entry of entries) {
      const other = byIndex.get(entry.index);
      const appended = known.find(entry);
      if (other !== undefined && !isSame(entry, other))
        return {
          invariant: "all replicas have identical logs",
          expected: describe(other),
          actual: `replica ${replicaId} has ${describe(entry)}`,
        };
      if (appended !== undefined && !isSame(entry, appended))
        return {
          invariant: "a log contains only entries that were appended",
          expected: describe(appended),
          actual: `replica ${replicaId} has ${describe(entry)}`,
        };
    }
  }
  return acknowledgementProblem(leader, acknowledgements, trimmedBefore);
}

function acknowledgementProblem(
  leader: FinalReplica,
  acknowledgements: readonly Acknowledgement[],
  trimmedBefore: Offset,
): Problem | undefined {
  const byOffset = new Map(
    leader.entries.filter((entry) => entry.endOffset > entry.baseOffset).map((entry) => [entry.baseOffset, entry]),
  );
  for (const { baseOffset, term, bodyCrc32 } of acknowledgements) {
    const entry = byOffset.get(baseOffset);
    if (entry === undefined && baseOffset < trimmedBefore) continue;
    if (entry !== undefined && entry.term === term && (bodyCrc32 === undefined || bodyCrc32 === entry.bodyCrc32))
      continue;
    return {
      invariant: "the newest leader has every acknowledged batch",
      expected: `a batch of term ${term} at offset ${baseOffset}${bodyCrc32 === undefined ? "" : ` with body checksum ${bodyCrc32}`}`,
      actual: `leader ${leader.replicaId} has ${entry === undefined ? "none" : `${describe(entry)} and body checksum ${entry.bodyCrc32}`}`,
    };
  }
  return undefined;
}

/** Returns the leader of the highest term. */
function leaderOf<R extends SettlingReplica>(replicas: readonly R[]): R | undefined {
  return replicas
    .filter(({ role, failure }) => role === "leader" && failure === undefined)
    .reduce<R | undefined>((best, each) => (best === undefined || each.term > best.term ? each : best), undefined);
}

const isSame = (a: EntryFacts, b: EntryFacts): boolean => a.term === b.term && a.digest === b.digest;
const describe = ({ index, term, digest }: EntryFacts): string => `entry ${index}/${term} with digest ${digest}`;
