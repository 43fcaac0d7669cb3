import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("consensus");
const SLEEP = "test/core/consensus/reads-and-sleep.test.ts";
const SCENARIOS = "test/core/consensus/election.test.ts";
const IN_STEP = "test/core/consensus/in-step.test.ts";
const RACKS = "test/simulation/scenarios/racks.slow.test.ts";

/**
 * Mistakes that only cost availability, or that need a reconfiguration of a damaged replica set. Scenarios find them.
 * Mistakes that break safety are in `test/core/consensus/mutations.ts`, and the simulation of consensus finds them in
 * every run of the tests.
 */
export const consensusMutants: readonly Mutant[] = [
  leftTo(
    SLEEP,
    mutant("a sleeping leader that loses its quorum sleeps on", [
      "core/consensus/leader.ts",
      "!leadership.isAsleep || !hasLinksToQuorum(state, leadership)",
      "!leadership.isAsleep",
    ]),
  ),
  leftTo(
    "test/core/consensus/reads-and-sleep.test.ts",
    mutant("rule 9: a candidate remembers the read confirmations of its former leader", [
      "core/consensus/candidate.ts",
      "    forgetFormerLeader(state);\n",
      "",
    ]),
  ),
  leftTo(
    SCENARIOS,
    mutant("rule 5: voters that hear from a leader grant pre-votes", [
      "core/consensus/voter.ts",
      "&& !shieldsLeader(state) && acceptsLog(state, last)",
      "&& acceptsLog(state, last)",
    ]),
  ),
  leftTo(
    SCENARIOS,
    mutant("rule 5: a leader without a quorum does not step down", [
      "core/consensus/leader.ts",
      "const reachesQuorum = (state, { progress }) => ",
      "const reachesQuorum = (state, { progress }) => true || ",
    ]),
  ),
  leftTo(
    SCENARIOS,
    mutant("rule 8: the target of a transfer starts its election before it has all entries", [
      "core/consensus/leader-transfer.ts",
      "if (target?.match !== state.log.lastIndex)",
      "if (target === undefined)",
    ]),
  ),
  leftTo(
    SCENARIOS,
    mutant("rule 8: a leadership transfer never times out", [
      "core/consensus/leader-transfer.ts",
      "if (transfer.ticks >= state.options.electionTicks || leadership.progress.get(transfer.to) === undefined)",
      "if (false)",
    ]),
  ),
  leftTo(
    "test/core/consensus/doubt.test.ts",
    mutant("rule 10: a doubt ends by the replica's own W while others use a lower one", [
      "core/consensus/doubt.ts",
      "[own.configuration, ...differing].every(",
      "[own.configuration].every(",
    ]),
  ),
  leftTo(
    SLEEP,
    mutant("a report from another term puts a follower to sleep", [
      "core/consensus/leader-failure.ts",
      " || term !== termOf(state)",
      "",
    ]),
  ),
  leftTo(
    SLEEP,
    mutant("a busy replica set sleeps as early as an idle one", [
      "core/consensus/quiescence.ts",
      "leadership.idleTicksMax - leadership.idleTicks + 1",
      "quiesceTicksMin",
    ]),
  ),
  leftTo(
    "test/core/consensus/replication.test.ts",
    mutant("a commit is announced to a member that lacks the entry", [
      "core/consensus/replication.ts",
      "match < commit ? match : commit",
      "commit",
    ]),
  ),
  leftTo(
    RACKS,
    mutant("racks: a follower that lags serves", ["core/consensus/state.ts", "!following.isLagging &&", ""]),
  ),
  leftTo(
    IN_STEP,
    mutant("racks: a follower in doubt serves", [
      "core/consensus/state.ts",
      "&& doubt === undefined && following",
      "&& following",
    ]),
  ),
  leftTo(
    IN_STEP,
    mutant("racks: a follower serves while it installs a snapshot", [
      "core/consensus/state.ts",
      "undefined && following.installing === undefined",
      "undefined",
    ]),
  ),
  leftTo(
    IN_STEP,
    mutant("racks: a follower serves although its link to the leader is broken", [
      "core/consensus/state.ts",
      "leader === null || following.isSuspect",
      "leader === null",
    ]),
  ),
  leftTo(
    IN_STEP,
    mutant("racks: a follower forgets its lag when its readers leave", [
      "core/consensus/replication.ts",
      "progress.hadReaders",
      "progress.hasReaders",
    ]),
  ),
  leftTo(
    RACKS,
    mutant("racks: commits wait for the next heartbeat", [
      "core/consensus/replication.ts",
      "!member.hasReaders &&",
      "",
    ]),
  ),
];
