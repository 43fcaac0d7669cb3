/** The methods whose requests may exceed the usual size, and the fields that may make them so large. */
import { MalformedError, ProtoReader } from "../protobuf/proto-reader.js";
import { WireType } from "../protobuf/tags.js";

/** The numbers of the nested fields that lead to the bytes of a batch or of a value. */
export type ContentPath = readonly number[];

export const CONTENT_PATHS: ReadonlyMap<string, ContentPath> = new Map([
  // batches.batch.records
  ["/quire.v1.ProduceService/Produce", [1, 6, 13]],
  // records.value
  ["/quire.v1.ProduceService/Append", [3, 2]],
  ["/quire.v1.ProduceService/Send", [3, 2]],
  // topics.records.value
  ["/quire.v1.TransactionService/Transact", [1, 3, 2]],
  // batches.records
  ["/quire.v1.CopyService/WriteCopy", [6, 9]],
  // records
  ["/quire.v1.BackupService/RestoreMqttRetained", [3]],
  // messages.body
  ["/apache.rocketmq.v2.MessagingService/SendMessage", [1, 4]],
]);

/**
 * Whether a request is well-formed, and has at most `bytesMax` beside the fields at the end of `path`. Decoders do not look into those fields. All other bytes
 * can become objects of 45 times their size.
 */
export function isMostlyContent(request: Buffer, path: ContentPath, bytesMax: number): boolean {
  let contentBytes = 0;
  const walk = (reader: ProtoReader, depth: number): boolean => {
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag >>> 3 !== path[depth] || (tag & 7) !== WireType.bytes) reader.skip(tag);
      else if (depth === path.length - 1) contentBytes -= reader.span() - reader.position;
      else if (!walk(reader.message(), depth + 1)) return false;
      if (reader.position - contentBytes > bytesMax) return false;
    }
    return true;
  };
  try {
    return walk(new ProtoReader(request), 0);
  } catch (thrown) {
    if (thrown instanceof MalformedError) return false;
    throw thrown;
  }
}
