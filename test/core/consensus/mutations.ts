/**
 * Deliberate mistakes, at least one for each safety rule that a random run can break. The simulation must find every
 * one. Mistakes that only cost availability are left to the scenarios.
 */
export interface Mutation {
  readonly name: string;
  readonly file: string;
  /** Code without types that occurs exactly once in the file. */
  readonly find: string;
  readonly replace: string;
  /** Which of the simulation's options finds it. */
  readonly under: "faults" | "changes" | "damage" | "rollbacks";
}

const mutation = (under: Mutation["under"], name: string, file: string, find: string, replace: string): Mutation => ({
  under,
  name,
  file,
  find,
  replace,
});

export const MUTATIONS: readonly Mutation[] = [
  mutation(
    "rollbacks",
    "rule 13: a disk that went back is only in doubt",
    "state.ts",
    "bootTerm), isForgetful }",
    "bootTerm) }",
  ),
  mutation(
    "rollbacks",
    "rule 13: the term of one other voter suffices",
    "forgotten-terms.ts",
    "set.voters.every(",
    "set.voters.some(",
  ),
  mutation(
    "faults",
    "rule 1: R - 1 votes elect a leader",
    "quorum.ts",
    "return set.r;",
    "return Math.max(1, set.r - 1);",
  ),
  mutation(
    "faults",
    "rule 1: W - 1 disks commit an entry",
    "quorum.ts",
    "if (holders >= set.w)",
    "if (holders >= Math.max(1, set.w - 1))",
  ),
  mutation(
    "faults",
    "rule 2: a vote is sent before it is on disk",
    "voter.ts",
    "voteDue === undefined || !isSaved(state) ||",
    "voteDue === undefined ||",
  ),
  mutation(
    "faults",
    "rule 2: entries are acknowledged before they are on disk",
    "follower.ts",
    "lower(following.verified, log.syncedIndex)",
    "following.verified",
  ),
  mutation(
    "faults",
    "rule 2: entries are acknowledged before their term is on disk",
    "follower.ts",
    'state.role === "leader" || !isSaved(state)',
    'state.role === "leader"',
  ),
  mutation(
    "faults",
    "rule 2: the leader counts itself before its own sync",
    "replication.ts",
    "id === self ? log.syncedIndex",
    "id === self ? log.lastIndex",
  ),
  mutation(
    "faults",
    "rule 3: entries of older terms commit when enough replicas have them",
    "leader-log.ts",
    "|| state.log.termAt(index) !== termOf(state)",
    "",
  ),
  mutation(
    "faults",
    "rule 3: reads are answered before the leader has committed an entry of its term",
    "read-index.ts",
    "|| !isServing(state)",
    "",
  ),
  mutation(
    "changes",
    "rule 4: a voter ignores the candidate's log",
    "doubt.ts",
    "if (compareLogs(last, log.last) < 0)",
    "if (false)",
  ),
  mutation(
    "faults",
    "rule 4: logs are compared by length alone",
    "log-view.ts",
    "a.term - b.term || a.index - b.index",
    "a.index - b.index",
  ),
  mutation(
    "faults",
    "rule 4: entries are truncated without a conflict",
    "follower.ts",
    "log.termAt(entry.index) !== entry.term)",
    "entry.index > 0)",
  ),
  mutation(
    "changes",
    "rule 4: the previous entry is not compared",
    "follower.ts",
    "previous.index > state.commit && log.termAt",
    "previous.index > log.lastIndex && log.termAt",
  ),
  mutation(
    "faults",
    "rule 4: entries that matched in one term count as matching in the next",
    "become-follower.ts",
    "following.verified = commit;",
    "",
  ),
  mutation(
    "faults",
    "rule 4: a follower commits entries that were not compared",
    "follower.ts",
    "lower(append.commit, following.verified)",
    "lower(append.commit, log.lastIndex)",
  ),
  mutation(
    "changes",
    "rule 6: W and R change in one step",
    "configuration.ts",
    "if (isSameSet(current, target))",
    "if (true)",
  ),
  mutation(
    "changes",
    "rule 6: while joint, only the old set commits",
    "quorum.ts",
    "if (configuration.incoming === undefined)\n        return index;",
    "return index;",
  ),
  mutation(
    "changes",
    "rule 6: a joint configuration is never left",
    "leader-log.ts",
    "if (membership.current.incoming !== undefined) {",
    "if (false) {",
  ),
  mutation(
    "changes",
    "rule 6: a truncated configuration stays in force",
    "follower.ts",
    "if (membership.truncate(from))",
    "if (false)",
  ),
  mutation(
    "faults",
    "rule 9: reads need no confirmation",
    "read-index.ts",
    "(id) => id === state.self ||",
    "() => true ||",
  ),
  mutation(
    "damage",
    "rule 10: a leader's reply ends a doubt before the log is repaired",
    "doubt.ts",
    "goal.index <= following.verified && goal.index <= log.syncedIndex",
    "true",
  ),
  mutation(
    "damage",
    "rule 10: a doubt ends before the repaired log is on disk",
    "doubt.ts",
    "goal.index <= following.verified && goal.index <= log.syncedIndex",
    "goal.index <= following.verified",
  ),
  mutation(
    "damage",
    "rule 10: N - W whole logs end a doubt",
    "doubt.ts",
    ">= set.voters.length - set.w + 1",
    ">= set.voters.length - set.w",
  ),
  mutation(
    "damage",
    "rule 10: a replica in doubt starts elections",
    "state.ts",
    "&& state.doubt === undefined &&",
    "&&",
  ),
  mutation(
    "faults",
    "a snapshot lowers the commit index",
    "follower.ts",
    "if (snapshot.index <= state.commit ||",
    "if (",
  ),
  mutation(
    "faults",
    "a replica set sleeps early, before every follower has the log",
    "quiescence.ts",
    "!member.isCaughtUp(log.lastIndex) || ",
    "",
  ),
  mutation(
    "faults",
    "a report that its leader still leads puts a follower to sleep that was awake",
    "leader-failure.ts",
    " || !following.wasAsleep",
    "",
  ),
  mutation(
    "damage",
    "lost entries are never sent again",
    "follower-progress.ts",
    "if (this.#stalledTicks < this.#lossTicks)",
    "if (true)",
  ),
];
