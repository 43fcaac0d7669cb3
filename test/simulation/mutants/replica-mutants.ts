import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("replica");

const MANY_SETS = "test/core/replica/many-sets.slow.test.ts";

export const replicaMutants: readonly Mutant[] = [
  leftTo(
    "test/simulation/scenarios/many-partitions.slow.test.ts",
    mutant("a replica that waits for its campaign never gets its turn", [
      "core/replica/pace.ts",
      "this.#running.delete(item);",
      ";",
    ]),
  ),
  leftTo(
    MANY_SETS,
    mutant("the election of a written partition waits behind idle ones", [
      "core/replica/election-pace.ts",
      "isSought || isWritten ||",
      "isSought ||",
    ]),
  ),
  leftTo(
    MANY_SETS,
    mutant("a leader that a request wakes does not learn of a returned broker", [
      "core/replica/replica-manager.ts",
      "if (isNeeded)",
      "if (false)",
    ]),
  ),
  leftTo(
    "test/core/replica/inbox.test.ts",
    mutant("a message passes an earlier one of its replica set", ["core/replica/inbox.ts", "count === 0 && ", ""]),
  ),
  mutant("rule 2: the core continues before the hard state is saved", [
    "core/replica/core-runner.ts",
    "this.#savingHardState = store.saveHardState(replicaSetId, hardState).then(() => this.step(",
    'this.step({ kind: "hard-state-saved", hardState });\n        this.#savingHardState = store.saveHardState(replicaSetId, hardState).then(() => void (',
  ]),
  mutant("a truncated proposal counts as committed", [
    "core/replica/waiting-proposals.ts",
    "this.#displaced = this.#displaced.concat(this.#takeFrom(from));",
    "for (const proposal of this.#takeFrom(from))\n            proposal.done({ ...proposal.at, replicasOnDisk: 1 });",
  ]),
  leftTo(
    "test/core/replica/replica-outcomes.test.ts",
    mutant("a truncated proposal counts as not written", [
      "core/replica/waiting-proposals.ts",
      "this.#displaced = this.#displaced.concat(this.#takeFrom(from));",
      "for (const proposal of this.#takeFrom(from))\n            proposal.done(notWritten(proposal.at));",
    ]),
  ),
  mutant("a proposal of a deposed leader counts as not written", [
    "core/replica/waiting-proposals.ts",
    "proposal.done(error(proposal.at));",
    "proposal.done(notWritten(proposal.at));",
  ]),
  mutant("a restart applies the last entry twice", [
    "core/replica/applier.ts",
    "this.#appliedIndex = index;",
    "this.#appliedIndex = Math.max(index - 1, options.log.logStart.index);",
  ]),
  mutant("a restart skips an entry", [
    "core/replica/applier.ts",
    "this.#appliedIndex = index;",
    "this.#appliedIndex = Math.min(index + 1, options.log.lastIndex);",
  ]),
  mutant("a snapshot contains a blank state", [
    "core/replica/applied-state.ts",
    "?? machine.snapshot()",
    "?? machine.blank()",
  ]),
  mutant("a log drops untrimmed records", ["core/replica/snapshots.ts", "segment.endOffset <= start && ", ""]),
  mutant("the snapshot at the start of the log is deleted", [
    "core/replica/snapshot-plan.ts",
    "at === logStart.index || at === newestSynced",
    "at === newestSynced",
  ]),
  leftTo(
    "test/core/replica/snapshot-plan.test.ts",
    mutant("a restart uses a snapshot that does not match the log", [
      "core/replica/snapshot-plan.ts",
      "index <= log.lastIndex && log.termAt(index) === term",
      "index <= log.lastIndex",
    ]),
  ),
  mutant("an acknowledgement has the offset after the batch", [
    "core/replica/core-runner.ts",
    "baseOffset: this.#lastBaseOffset",
    "baseOffset: this.#options.log.endOffset",
  ]),
  leftTo(
    MANY_SETS,
    mutant("idle replica sets all campaign at once", [
      "core/replica/election-pace.ts",
      "limits.idleCampaignsMax",
      "Infinity",
    ]),
  ),
  leftTo(
    MANY_SETS,
    mutant("idle replica sets campaign while their broker opens its replicas", [
      "core/replica/pace.ts",
      "!this.isPaused && ",
      "",
    ]),
  ),
  leftTo(
    MANY_SETS,
    mutant("idle elections outrun the slowest broker", [
      "core/replica/election-pace.ts",
      " && !replica.consensus.isProbing",
      "",
    ]),
  ),
  leftTo(
    MANY_SETS,
    mutant("the election for which a client waits stays behind idle ones", [
      "core/replica/election-pace.ts",
      "isSought || isWritten ||",
      "isWritten ||",
    ]),
  ),
  leftTo(
    MANY_SETS,
    mutant("all sleeping leaders probe a returning broker at once", [
      "core/replica/link-events.ts",
      "options.limits.probesMax",
      "Infinity",
    ]),
  ),
  leftTo(
    MANY_SETS,
    mutant("many awake leaders send too few heartbeats for their followers", [
      "core/replica/replica-ticker.ts",
      "stride *= 2;",
      "stride *= 16;",
    ]),
  ),
  leftTo(
    "test/core/replica/first-leader.test.ts",
    mutant("a first pre-vote is dropped if its replica is not open yet", [
      "core/replica/early-messages.ts",
      "this.#preVotes.set(replicaSetId, { from, envelope });",
      "",
    ]),
  ),
  leftTo(
    "test/core/replica/replica-manager.test.ts",
    mutant("a halted replica stays open after the broker's stop", [
      "core/replica/replica-manager.ts",
      ", ...this.#halted.values()",
      "",
    ]),
  ),
  leftTo(
    "test/core/replica/snapshots.test.ts",
    mutant("a log is cut before its snapshot is encoded and saved", [
      "core/replica/snapshots.ts",
      'const bytes = typeof state === "function" ? await state() : state;',
      'const bytes = typeof state === "function" ? (void state(), Buffer.alloc(0)) : state;',
    ]),
  ),
  leftTo(
    "test/core/links/peer-send-queue.test.ts",
    mutant("a resignation passes the heartbeat that puts a follower to sleep", [
      "core/links/peer-send-queue.ts",
      "resigns ? this.#pushedBytes : 0",
      "0",
    ]),
  ),
  leftTo(
    "test/core/links/peer-network.test.ts",
    mutant("a broker takes its own short delays for the silence of a peer", [
      "core/links/peer-network.ts",
      "link.excuse(lateMs, nowMs);",
      ";",
    ]),
  ),
];
