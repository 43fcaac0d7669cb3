/** What the listener must know about a request before it starts. */
import { Fetch } from "../../protocol/fetch.js";
import { ShareFetch } from "../../protocol/generated/share-fetch.js";
import { readRequestBody, readRequestHeader } from "../../protocol/headers.js";
import { MalformedMessageError } from "../../protocol/malformed-message-error.js";
import { Produce, readProduceHead } from "../../protocol/produce.js";
import { KafkaReader } from "../../protocol/reader.js";

export function acksOf(produceRequest: Buffer): number {
  const reader = new KafkaReader(produceRequest);
  const { apiVersion } = readRequestHeader(reader);
  return readRequestBody({ ...Produce, readRequest: readProduceHead }, reader, apiVersion).acks;
}

/** Whether the bytes are a ShareFetch, or a Fetch that names a partition. */
export function asksForRecords(request: Buffer): boolean {
  try {
    const reader = new KafkaReader(request);
    const { apiKey, apiVersion } = readRequestHeader(reader);
    if (apiKey === ShareFetch.key) return true;
    return (
      apiKey === Fetch.key &&
      readRequestBody(Fetch, reader, apiVersion).topics.some(({ partitions }) => partitions.length > 0)
    );
  } catch (thrown) {
    // The bytes may be a token of a login. Anything else is refused when its turn comes.
    if (thrown instanceof MalformedMessageError) return false;
    throw thrown;
  }
}
