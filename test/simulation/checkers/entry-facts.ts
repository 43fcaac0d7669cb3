import { crc32 } from "node:zlib";
import { type Offset, offset } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import { BodyFormat, endOffsetOf, type Frame } from "../../../src/base/records/frame.ts";
import { KafkaAttribute, KafkaBatchAt, kafkaAttributesOf } from "../../../src/base/records/kafka-batch.ts";
import { decodeStep } from "../../../src/core/broker/compaction/pass-steps.ts";
import { readEntrySteps } from "../../../src/core/broker/formats/corrupt-entry.ts";
import { partsOf } from "../../../src/core/broker/formats/merged-index.ts";
import { decodeTrimEntry } from "../../../src/core/broker/formats/trim-entry.ts";
import { decodeProducersEntry } from "../../../src/core/broker/producers/producers-entry.ts";
import type { TierStep } from "../../../src/core/broker/tiers/state/tier-state.ts";
import { mixed } from "./known-entries.ts";
import type { EntryFacts } from "./observations.ts";

/**
 * Returns what the checkers need to know about an entry. The checksum is computed from the body, because the header may
 * be wrong.
 */
export function factsOf(frame: Frame): EntryFacts {
  const { index, term: inTerm, kind, baseOffset, batch, body } = frame;
  const bodyCrc32 = crc32(body);
  const {
    recordCount,
    compression,
    baseTimestampMs,
    maxTimestampMs,
    producerId,
    producerEpoch,
    baseSequence,
    priority,
    uncompressedBytes,
  } = batch;
  let digest = mixed(bodyCrc32, kind);
  digest = mixed(digest, baseOffset);
  digest = mixed(digest, recordCount);
  digest = mixed(digest, compression);
  digest = mixed(digest, baseTimestampMs);
  digest = mixed(digest, maxTimestampMs);
  digest = mixed(digest, producerId);
  digest = mixed(digest, producerEpoch);
  digest = mixed(digest, baseSequence);
  digest = mixed(digest, priority);
  digest = mixed(digest, uncompressedBytes);
  digest = mixed(digest, body.length);
  if (frame.recordIndex !== undefined) digest = mixed(digest, crc32(frame.recordIndex.bytes));
  const trimsBefore = droppableBefore(frame);
  const forgets = kind === EntryKind.producers ? decodeProducersEntry(body).forgotten : undefined;
  const sequences = kind === EntryKind.records ? partsOf(frame).filter((part) => part.producerId !== 0) : undefined;
  const isOfKafkaTransaction =
    kind === EntryKind.records &&
    frame.bodyFormat === BodyFormat.kafkaBatch &&
    (kafkaAttributesOf(body) & KafkaAttribute.transactional) !== 0;
  return {
    index,
    term: inTerm,
    kind,
    baseOffset,
    endOffset: endOffsetOf(frame),
    digest,
    bodyCrc32,
    trimsBefore,
    sequences,
    instance: isOfKafkaTransaction ? body.readInt16BE(KafkaBatchAt.producerEpoch) : undefined,
    forgets,
  };
}

/** `StoredPartition` checks that the store has these records. */
const storedBefore = (step: TierStep): number => (step.kind === "splice" ? (step.parts.at(-1)?.endOffset ?? 0) : 0);

function droppableBefore({ kind, body }: Frame): Offset | undefined {
  if (kind === EntryKind.trim) return decodeTrimEntry(body);
  if (kind === EntryKind.tierSteps)
    return offset(Math.max(0, ...(readEntrySteps(body) as TierStep[]).map(storedBefore)));
  const step = kind === EntryKind.compactionStep ? decodeStep(body).step : undefined;
  return step?.kind === "chunk" ? offset(step.wholeTo) : undefined;
}
