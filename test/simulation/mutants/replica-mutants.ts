import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("replica");

export const replicaMutants: readonly Mutant[] = [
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
  mutant("an acknowledgement has the offset after the batch", [
    "core/replica/core-runner.ts",
    "baseOffset: this.#lastBaseOffset",
    "baseOffset: this.#options.log.endOffset",
  ]),
];
