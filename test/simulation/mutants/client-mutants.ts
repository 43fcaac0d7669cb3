import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("client");

export const clientMutants: readonly Mutant[] = [
  mutant("a lost answer counts as not written", [
    "client/produce/partition-producer.ts",
    "const unknown = outcomeUnknownError(this, cause.message, cause);",
    "const unknown = cause;",
  ]),
  mutant("a timeout counts as not written", [
    "client/produce/write-errors.ts",
    "if (facts.isInFlight || outcomeUnknown)",
    "if (false)",
  ]),
  mutant("a batch with an unknown outcome is retried without permission", [
    "client/produce/partition-producer.ts",
    "if (batch.isSettled || !(options.retryUnknown || batch.sequence !== undefined)) {",
    "if (batch.isSettled) {",
  ]),
  mutant("the next batch reuses the sequence of an abandoned one", [
    "client/produce/sequence-counter.ts",
    "this.#isBroken = true;",
    "this.#next = sequence.baseSequence;",
  ]),
  mutant("each attempt of a batch has a new sequence", [
    "client/produce/partition-producer.ts",
    "batch.sequence ??= this.#sequences.next",
    "batch.sequence = this.#sequences.next",
  ]),
  mutant("a refused batch is retried after later ones", [
    "client/produce/partition-queue.ts",
    "[...this.#failed, ...this.#waiting]",
    "[...this.#waiting, ...this.#failed]",
  ]),
  mutant("an answer goes to the wrong batch", [
    "client/produce/produce-connection.ts",
    "this.#events.onResult(token, result);",
    "this.#events.onResult([token, ...this.#unanswered.values()].at(-1), result);",
  ]),
  mutant("all records of a batch get its first offset", [
    "client/produce/outgoing-batch.ts",
    "baseOffset + first",
    "baseOffset",
  ]),
  mutant("a reader skips a batch when it reconnects", [
    "client/read/partition-subscription.ts",
    "position: this.#position,",
    "position: this.#failuresInRow > 0 && this.#next > 0 ? atOffset(this.#next + 1) : this.#position,",
  ]),
  mutant("a reader starts from the beginning when it reconnects", [
    "client/read/partition-subscription.ts",
    "this.#next = to;\n            this.#position = atOffset(to);",
    "",
  ]),
];
