import { type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("broker");

export const brokerMutants: readonly Mutant[] = [
  mutant("a batch is acknowledged when only the leader has it on disk", [
    "core/broker/write/pending-produce.ts",
    'if (acks === "leader")',
    "if (true)",
  ]),
  mutant(
    "readers get uncommitted records",
    ["core/replica/replica.ts", "return this.#runner.state.nextOffset;", "return this.log.endOffset;"],
    [
      "core/broker/read/cursor.ts",
      "const through = this.#lastReadableIndex(replica);",
      "const through = replica.log.lastIndex;",
    ],
  ),
  mutant("a trim exceeds the high watermark", [
    "core/broker/retention/trim.ts",
    "proposeTrim(options, at, end)",
    "proposeTrim(options, at, replica.log.endOffset)",
  ]),
  mutant("a retried batch is written again", [
    "core/broker/producers/sequence-check.ts",
    "if (batch.baseSequence < next)",
    "if (false)",
  ]),
  mutant(
    "a new leader forgets the sequences of producers",
    [
      "core/broker/producers/sequence-check.ts",
      "this.#table = partition.states.stateOf(ProducerTable);",
      "this.#table = partition.states.stateOf(ProducerTable);\n        this.#table.clear();",
    ],
    [
      "core/broker/producers/sequence-check.ts",
      "if (batch.baseSequence > next)",
      "if (last !== undefined && batch.baseSequence > next)",
    ],
  ),
  mutant(
    "an older epoch of a producer is accepted",
    ["core/broker/producers/sequence-check.ts", "if (epoch < Math.max(named, current ?? 0))", "if (false)"],
    [
      "core/broker/producers/sequence-check.ts",
      "if (batch.baseSequence > next)",
      "if (last !== undefined && batch.baseSequence > next)",
    ],
  ),
  mutant("a batch after a gap in the sequence is accepted", [
    "core/broker/producers/sequence-check.ts",
    "if (batch.baseSequence > next)",
    "if (false)",
  ]),
  mutant("a leader checks sequences before it has applied the entries of former leaders", [
    "core/broker/write/admit-batch.ts",
    "request.batch.producerId === 0",
    "true",
  ]),
  mutant("a retry gets the offset of the newest batch", [
    "core/broker/producers/sequence-check.ts",
    'return { kind: "written", original: written };',
    'return { kind: "written", original: known.batches.at(-1) };',
  ]),
  mutant("replicas ignore the producers of a merged batch", [
    "core/broker/producers/producers-module.ts",
    "|| isMerged(frame)",
    "",
  ]),
  mutant("all parts of a merged batch get its first offset", [
    "core/broker/merge/batch-merger.ts",
    "records += part.proposal.batch.recordCount;",
    "",
  ]),
  mutant("a snapshot does not contain the producers", [
    "core/broker/producers/producer-table.ts",
    "return this.size === 0 && this.#timeMs === 0;",
    "return true;",
  ]),
  mutant("racks: a reader skips an offset when it leaves its follower", [
    "client/read/partition-subscription.ts",
    "this.#near?.pause.failed(",
    "this.#position = atOffset(++this.#next); this.#near?.pause.failed(",
  ]),
];
