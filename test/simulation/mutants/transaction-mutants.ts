import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("transactions");

const COORDINATOR = "core/broker/transactions/coordinator/coordinator.ts";
const DECISIONS = "core/broker/transactions/coordinator/coordinator-state.ts";
const PARTICIPANT = "core/broker/transactions/participant/participant.ts";
const OPEN = "core/broker/transactions/participant/open-transactions.ts";
const QUEUE_STATE = "core/broker/queues/state/queue-state.ts";

/** The numbers in the names are those of the rules in src/core/broker/transactions/README.md. */
export const transactionMutants: readonly Mutant[] = [
  mutant(
    "rule 1: a coordinator forgets a commit when the first participant has its marker",
    [
      "core/broker/transactions/coordinator/marker-sender.ts",
      "missing: participants.length }",
      "missing: Math.min(1, participants.length) }",
    ],
    [COORDINATOR, "this.#complete() }, COMPLETE_MS)", "this.#complete() }, 1)"],
  ),
  mutant("rule 1: a participant that asks about a decided transaction is told to commit", [
    COORDINATOR,
    'this.#state.committing.get(name)?.participants.includes(participant) === true ? "commit"',
    'isDecided ? "commit"',
  ]),
  mutant("rule 2: a participant does not ask about a transaction that has only records", [
    PARTICIPANT,
    "this.#services.opened(this);",
    "if (transaction.offsets.length + transaction.jobs.length > 0) this.#services.opened(this);",
  ]),
  mutant("rule 3: a coordinator aborts an undecided transaction from its memory", [
    COORDINATOR,
    'await this.#decide({ kind: "abort", producerId, epoch }, "timed_out");',
    ";",
  ]),
  mutant("rule 4: an unknown producer can commit", [
    DECISIONS,
    'return "unknown";',
    '{ if (step.kind === "abort") return "unknown"; this.committing.set(transactionName(step), { producerId, epoch, participants: step.participants }); return "commits"; }',
  ]),
  mutant("rule 5: a marker is acknowledged before it is in the log", [
    PARTICIPANT,
    'await this.#writer.write({ kind: "marker", producerId, epoch, commit }, { mayLinger });',
    'this.#writer.write({ kind: "marker", producerId, epoch, commit }, { mayLinger }).catch(() => {});',
  ]),
  mutant(
    "rule 6: two transactions hold the offset of a group",
    [OPEN, 'return { kind: "busy" };', ";"],
    [PARTICIPANT, "await untilOffsetFree(", "void ("],
  ),
  mutant("rule 6: a transaction holds an offset although the group has passed its first offset", [
    OPEN,
    "if (committed > firstOffset)",
    "if (false)",
  ]),
  mutant("rule 7: an abort finishes the held jobs", [OPEN, 'isCommitted ? "done" : "postponed"', '"done"']),
  mutant("rule 8: a queue group does not stop at the readable offset", [
    "core/broker/queues/dispatch/job-filter.ts",
    "const readable = offeredOffset(this.#parts.partition)",
    "const readable = this.#parts.partition.replica.highWatermark",
  ]),
  mutant("rule 8: a trim does not stop at an open transaction", [
    OPEN,
    "return firstOffsetOf(this.#withRecords.values().next().value);",
    "return Number.POSITIVE_INFINITY;",
  ]),
  mutant("rule 8: an abort leaves its records in the queue groups", [QUEUE_STATE, "group.omit(from, to);", ";"]),
  mutant("rule 9: a client commits after a refused hold", [
    "client/transaction/attempt-commit.ts",
    "return first && afterRefusal(first);",
    "return undefined;",
  ]),
  mutant("rule 10: a new instance of a name does not fence the earlier ones", [
    "server/routing/producer-ids.ts",
    "await fenceEarlier(this.#routing, instance, context);",
    "",
  ]),
  mutant("readers get aborted records", [OPEN, "offsets.add(from, to);", ""]),
  mutant("a snapshot does not restore the holder of an offset", [
    OPEN,
    "this.#holders.set(group, transaction);\n            for",
    ";\n            for",
  ]),
];
