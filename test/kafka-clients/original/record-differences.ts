import type { Difference } from "../../support/finder/difference.ts";
import type { Pair } from "../../support/finder/mismatch.ts";
import { anyOf, besideError, codes, field, inStep, isEmpty, isPositive } from "./covers.ts";
import type { Step } from "./step.ts";

const TRANSACTION_APIS = "Produce|TxnOffsetCommit|AddPartitionsToTxn|AddOffsetsToTxn|EndTxn|InitProducerId";

const isBefore = ({ original, quire }: Pair<{ offset: number }>): boolean =>
  quire.offset === -1 || original.offset < quire.offset;

export const RECORD_DIFFERENCES: readonly Difference<Step>[] = [
  {
    area: "Produce",
    inQuire:
      "A response has no log start offset, no errors of single records, and no hint at the new leader. Neither has " +
      "a fetch response that hint.",
    reason: "These fields are optional. Clients read the error's text, and refresh their metadata.",
    covers: anyOf(
      field("Produce", "logStartOffset", (offset: number) => offset >= 0, -1),
      field("Produce", "recordErrors|nodeEndpoints", undefined, isEmpty),
      field("Produce|Fetch|Share\\w+", "currentLeader\\.\\w+", "any", -1),
    ),
  },
  {
    area: "Produce",
    inQuire: "With `acks=0`, a refused batch is logged, and closes the connection only if the leader has changed.",
    reason: "Closing it would also lose the batches behind it.",
    covers: inStep(/"acks":0/, field("Produce", "isClosed", true)),
  },
  {
    area: "Batches",
    inQuire: "A timestamp below -1 or a negative producer epoch is refused.",
    reason: "They have no meaning, and the other protocols could not show them.",
    covers: anyOf(
      inStep(/"timestampMs":-2/, codes("Produce", ["NONE"], ["INVALID_TIMESTAMP"])),
      inStep(/epoch","or":0,"plus":-1/, codes("Produce", ["NONE"], ["INVALID_RECORD"])),
    ),
    diverges: true,
  },
  {
    area: "Batches",
    inQuire:
      "The [records of a compressed batch](docs/reference/kafka.md#damaged-and-oversized-batches) are not checked " +
      "when it arrives, for example for a missing key. A timestamp far in the future is accepted.",
    reason: "Unpacking every batch would cost more CPU time than storing it.",
    covers: anyOf(
      inStep(/"key":null.*"packing":"(?!none)/, codes("Produce", ["INVALID_RECORD"], ["NONE"])),
      inStep(/"plus":86400000/, codes("Produce", ["INVALID_TIMESTAMP"], ["NONE"])),
    ),
    diverges: true,
  },
  {
    area: "Batches",
    inQuire: "The base offset of an arriving batch is ignored, and zstd is accepted in every version.",
    reason: "The broker assigns the offsets, and stores a batch as it is.",
    covers: inStep(/"damage":"baseOffset"/, codes("Produce", ["INVALID_RECORD"], ["NONE"])),
    diverges: true,
  },
  {
    area: "Batches",
    inQuire: "Above 1 MiB, `max.message.bytes` limits a lone record without the header of its batch.",
    reason: "The limit is the same for all protocols.",
    covers: inStep(/"value":149\d{4}\}/, codes("Produce", ["MESSAGE_TOO_LARGE"], ["NONE"])),
    diverges: true,
  },
  {
    area: "Batches",
    inQuire: "A batch that its producer has marked with `LogAppendTime` keeps that mark.",
    reason: "Only tools that copy batches set it, and their consumers should see the same times.",
    covers: field("Fetch", "hasAppendTime", false, true),
    diverges: true,
  },
  {
    area: "Compression",
    inQuire:
      "`compression.type` applies to the batches of Kafka producers, unless it would take one beyond " +
      "`max.message.bytes`. Compacted and restored records, and those of other protocols, arrive uncompressed.",
    reason: "They are stored in Quire's own format.",
    covers: inStep(/"endOffset"/, field("Fetch", "batch.compression", isPositive, 0)),
  },
  {
    area: "Idempotence",
    inQuire: "The answer to a repeated batch has an append time only in a topic with `LogAppendTime`.",
    reason: "Kafka returns the producer's own timestamp.",
    covers: field("Produce", "logAppendTimeMs", isPositive, -1),
  },
  {
    area: "Idempotence",
    inQuire: "If a producer's first batch is refused, so are its later ones, until it sends the first again.",
    reason: "They would otherwise overtake it.",
    covers: codes("Produce", ["NONE"], ["OUT_OF_ORDER_SEQUENCE_NUMBER"]),
    diverges: true,
  },
  {
    area: "Fetch",
    inQuire: "A follower serves only consumers with a `client.rack`.",
    reason: "Other consumers reach a follower only with outdated metadata.",
    covers: inStep(/"other":true/, besideError("quire", "NOT_LEADER_OR_FOLLOWER", field("Fetch", "\\w+"))),
  },
  {
    area: "Offsets",
    inQuire:
      "The search for the largest timestamp skips deleted records, and the searches for tiers work in all versions." +
      " OffsetForLeaderEpoch always names the end of the partition.",
    reason:
      "A consumer cannot read deleted records. It gets only committed ones, so no change of the leader makes it go " +
      "back.",
    covers: anyOf(
      (mismatch) =>
        inStep(/"timestamp":-3/, field("ListOffsets", "offset|timestamp|leaderEpoch"))(mismatch) &&
        isBefore(mismatch.parents as Pair<{ offset: number }>),
      field("OffsetForLeaderEpoch", "endOffset", -1),
    ),
  },
  {
    area: "Retention",
    inQuire: "A segment is completed by its age, not by the timestamps of its records, so old records can stay longer.",
    reason: "A producer with a wrong clock then cannot force a new segment for each batch.",
  },
  {
    area: "Transactions",
    inQuire:
      "Markers occupy no offset, and a `read_committed` consumer never receives aborted records. DescribeProducers " +
      "shows a producer's last batch, not its last marker.",
    reason: "The same log serves protocols that know no markers.",
    covers: anyOf(
      field("DescribeProducers", "coordinatorEpoch|lastSequence|lastTimestamp|producerEpoch"),
      field("DescribeProducers", "activeProducers", (list: unknown) =>
        JSON.stringify(list).includes('"lastSequence":-1'),
      ),
    ),
  },
  {
    area: "Transactions",
    inQuire: "An ended transaction has no start time, and the partitions of a transaction omit that of its offsets.",
    reason: "There is no `__consumer_offsets` topic, and ended transactions are not kept.",
    covers: anyOf(
      field("DescribeTransactions", "transactionStartTimeMs", "now", -1),
      field("DescribeTransactions", "topics", (topics: unknown) =>
        JSON.stringify(topics).includes("__consumer_offsets"),
      ),
    ),
  },
  {
    area: "Transactions",
    inQuire: "Aborting a transaction that has not begun succeeds.",
    reason: "Nothing is left to abort.",
    covers: inStep(/"committed":false/, codes("EndTxn", ["INVALID_TXN_STATE"], ["NONE"])),
  },
  {
    area: "Transactions",
    inQuire: "A commit after the transaction's timeout gets PRODUCER_FENCED in all versions.",
    reason: "Kafka answers so to clients before 4.0, and both errors are fatal.",
    covers: inStep(/"committed":true/, codes("EndTxn", ["INVALID_TXN_STATE"], ["PRODUCER_FENCED"])),
  },
  {
    area: "Epochs",
    inQuire: "The epochs of producers and groups can rise in other steps.",
    reason: "Clients only repeat them.",
    covers: anyOf(
      field("\\w+", "(member|group|assignment)Epoch", isPositive, isPositive),
      field(
        "\\w+",
        "producerEpoch",
        (epoch: number) => epoch >= 0,
        (epoch: number) => epoch >= 0,
      ),
    ),
  },
  {
    area: "Errors",
    inQuire:
      "A write outside of a transaction, or with an epoch that was never issued, gets INVALID_TXN_STATE in all " +
      "versions.",
    reason: "Only a faulty client sends it.",
    covers: codes(
      TRANSACTION_APIS,
      ["TRANSACTION_ABORTABLE", "INVALID_PRODUCER_EPOCH", "TRANSACTIONAL_ID_AUTHORIZATION_FAILED"],
      ["INVALID_TXN_STATE"],
    ),
  },
  {
    area: "Errors",
    inQuire: "An invalid batch gets its exact error, also at a follower or for a missing topic.",
    reason: "A retry elsewhere would not help. Kafka sometimes answers UNKNOWN_SERVER_ERROR.",
    covers: codes(
      "Produce",
      ["UNKNOWN_SERVER_ERROR", "CORRUPT_MESSAGE", "NOT_LEADER_OR_FOLLOWER", "UNKNOWN_TOPIC_OR_PARTITION"],
      [
        "INVALID_RECORD",
        "CORRUPT_MESSAGE",
        "INVALID_TIMESTAMP",
        "INVALID_REQUIRED_ACKS",
        "UNSUPPORTED_COMPRESSION_TYPE",
        "UNSUPPORTED_FOR_MESSAGE_FORMAT",
      ],
    ),
  },
  {
    area: "Batches",
    inQuire: "A producer's batch may have the flag LogAppendTime. Kafka answers INVALID_TIMESTAMP.",
    reason: "Earlier releases accept it.",
    covers: inStep(/"attributes":8\b/, codes("Produce", ["INVALID_TIMESTAMP"], ["NONE"])),
    diverges: true,
  },
  {
    area: "Epochs",
    inQuire: "InitProducerId with an epoch that the producer was never given gets PRODUCER_FENCED.",
    reason: "Kafka accepts it if it has meanwhile raised the epoch to that number itself.",
    covers: inStep(/"plus":1/, codes("InitProducerId", ["NONE"], ["PRODUCER_FENCED"])),
    diverges: true,
  },
  {
    area: "Transactions",
    inQuire: "A repeated InitProducerId with the previous epoch leaves an open transaction alone. Kafka aborts it.",
    reason: "Only a delayed copy of the request can have that epoch.",
  },
];
