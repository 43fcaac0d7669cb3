import { EntryKind } from "../../replica/replica-ports.ts";
import { isMerged } from "../formats/merged-index.ts";
import { housekeepingMs, type PartitionModule } from "../partition/partition-module.ts";
import { ProducerTable } from "./producer-table.ts";
import { SequenceCheck } from "./sequence-check.ts";

/**
 * Idempotent producers: a batch that is sent several times is written only once.
 *
 * Each batch contains its producer's id, epoch and sequence. The partition remembers the epoch and the last five
 * batches of each producer (`ProducerTable`). It forgets idle producers after some time, and earlier if it remembers
 * too many. Before the leader appends a batch, it checks the sequence (`SequenceCheck`):
 *
 * | The batch | Answer |
 * | --- | --- |
 * | has the next sequence | the offset at which it is written |
 * | repeats a remembered batch | the offset of the original |
 * | leaves a gap | OUT_OF_ORDER_SEQUENCE |
 * | has an older epoch | PRODUCER_FENCED |
 * | repeats a forgotten batch | DUPLICATE_SEQUENCE |
 * | has some sequences of a different batch | INVALID_FIELD |
 *
 * A new epoch begins at sequence 0.
 *
 * Kafka's batches differ in three ways (`admitKafka`). An unknown producer may begin at any sequence, unless this
 * broker has refused an earlier batch (`RefusedBatches`). Sequences continue at 0 after 2^31 - 1. The transactions of
 * one instance have an epoch each, and share their sequences.
 *
 * Each broker reserves blocks of 1,000 producer ids in the cluster metadata, so ids are unique in the cluster. The
 * metadata keeps the id of a named producer until the name expires (`ProducerNameExpiry`). Each new instance of that
 * producer gets 8,192 epochs of its own, above those of earlier instances. After an instance has given up a batch, it
 * begins a new epoch in the partition of that batch. Its batches in other partitions are not affected.
 */
export const producersModule: PartitionModule = {
  name: "producers",
  entryKinds: [EntryKind.producers],
  isChangedBy: (frame) => frame.batch.producerId > 0 || isMerged(frame),
  section: { tag: 2, version: 1 },
  stateClass: ProducerTable,
  mayPark: true,
  leadershipClass: SequenceCheck,
  tickMs: housekeepingMs,
};
