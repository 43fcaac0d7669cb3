import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = (name: string, file: string, find: string, replace: string): Mutant =>
  mutantsOf("growth")(`placement: ${name}`, [file, find, replace]);

const PRODUCER = "client/produce/partition-producer.ts";
const PLACE = "client/produce/place-again.ts";
const QUEUE = "server/routing/streams/write/write-queue.ts";
const PENDING = "server/routing/streams/write/pending-write.ts";

/** Breaks the rules by which writers move keys across a fence. */
export const placementMutants: readonly Mutant[] = [
  mutant("a producer names no divisor", PRODUCER, "routedBy: this.routedBy,", ""),
  ...[
    mutant("a key overtakes its queued records", "client/produce/topic-writer.ts", ", this.#queuedBy)", ")"),
    mutant("a batch in doubt is placed again", PRODUCER, "(refused.outcomeUnknown && ", "(false && "),
    mutant("a record with a chosen partition moves", PLACE, "isChosen ? undefined : ", ""),
    mutant("a moved record gets a new deadline", PLACE, "deadlineMs - deliveryTimeoutMs", "deadlineMs"),
    mutant("flush does not wait for moved records", PLACE, "target.settled()", "undefined"),
    mutant(
      "keyless records go to waiting children",
      "base/topics/key-routing.ts",
      "growthInProgress(topic)?.from ?? ",
      "",
    ),
  ].map((each) => leftTo("test/client/produce/growth.slow.test.ts", each)),
  ...[
    mutant(
      "a write overtakes the queued records of its key",
      QUEUE,
      "this.isEmpty ? undefined : this.#routedBy",
      "undefined",
    ),
    mutant("a write in doubt is placed again", QUEUE, "this.#batch === undefined && isFencedOff", "isFencedOff"),
    mutant(
      "a write waits for a timer after its fence",
      "server/routing/streams/write/writer.ts",
      "topic?.growths !== undefined",
      "false",
    ),
    mutant("a moved write gets a new time limit", PENDING, "length++, leftMs)", "length++, this.#terms.timeoutMs)"),
  ].map((each) => leftTo("test/server/routing/streams/write-growth.test.ts", each)),
  ...[
    mutant(
      "a transaction names no divisor",
      "client/transaction/write-records.ts",
      "keyedRoutes.get(first.topic)",
      "undefined",
    ),
    mutant("Append names no divisor", "api/append.ts", "placedBy ?? routedBy", "routedBy"),
    mutant("Transact names no divisor", "api/transactions/transact.ts", "part.routedBy ??= each.routedBy;", ""),
    mutant(
      "Transact holds its jobs before it meets a fence",
      "server/routing/transactions/whole-transactions.ts",
      "progress.jobs.length > 0 && ",
      "false && ",
    ),
  ].map((each) => leftTo("test/simulation/scenarios/growth-writers.slow.test.ts", each)),
];
