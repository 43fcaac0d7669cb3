/** The records that a failed message becomes. They keep its key, value and headers, which may be of any protocol. */
import { limits } from "../../../../../base/limits.ts";
import { deadLetterHeaders } from "../../../../../base/queues/dead-letter-headers.ts";
import type { PlainRecord } from "../../../../../server/routing/plain-record.ts";
import { RocketmqHeader } from "../../headers.ts";
import { addHeader, type Header, type ReadRecord } from "../../record-headers.ts";
import { topicOf } from "../names.ts";
import { Property } from "../properties.ts";
import { RemotingRefusal } from "../refusal.ts";

export interface Failure {
  readonly group: string;
  /** The topic in which the message was first read, by its name in the client. */
  readonly clientTopic: string | undefined;
  /** Its place there, as `partition:offset:timestampMs`. Unknown if the client has sent the message itself. */
  readonly place: string | undefined;
  readonly id: string | undefined;
  readonly originId: string | undefined;
  /** The number of failed deliveries, including this one. */
  readonly attempts: number;
}

/** A delayed record gets one more. */
const HEADERS_MAX = limits.headersPerRecord - 1;
const INT32_MAX = 0x7fff_ffff;
const PLACE = /^(\d{1,5}):(\d{1,15}):(-?\d{1,16})$/;

type Content = Omit<ReadRecord, "timestampMs">;

export const headerOf = ({ headers }: Content, name: string): string | undefined =>
  headers.findLast(({ key }) => key === name)?.value.toString();

/** Returns Quire's name of the topic from which a record of a retry topic comes, if it names a valid one. */
export const sourceTopicOf = (record: Content): string | undefined => validTopic(headerOf(record, Property.retryTopic));

export function validTopic(clientTopic: string | undefined): string | undefined {
  try {
    return clientTopic ? topicOf(clientTopic) : undefined;
  } catch (thrown) {
    if (thrown instanceof RemotingRefusal) return undefined;
    throw thrown;
  }
}

export function retryRecord({ key, value, headers: given }: Content, failure: Failure, level = 0): PlainRecord {
  const added: Header[] = [];
  addHeader(added, RocketmqHeader.id, failure.id);
  addHeader(added, RocketmqHeader.reconsumeTimes, Math.min(failure.attempts, INT32_MAX));
  addHeader(added, RocketmqHeader.retryOf, failure.place);
  addHeader(added, Property.retryTopic, failure.clientTopic);
  addHeader(added, Property.originId, failure.originId);
  if (level > 0) addHeader(added, RocketmqHeader.delayLevel, level);
  const replaced = [RocketmqHeader.delayLevel, ...added.map((header) => header.key)];
  // The added ones come first, because the last ones may not fit.
  const headers = [...added, ...given.filter((header) => !replaced.includes(header.key))];
  return { ...(key && { key }), ...(value && { value }), headers: headers.slice(0, HEADERS_MAX) };
}

/** @param reason `rejected` if the consumer has asked for no further attempt */
export function deadLetter(record: Content, failure: Failure, reason: "failed" | "rejected"): PlainRecord {
  const retry = retryRecord(record, failure);
  const [partition = -1, offset = -1, timestampMs = -1] =
    PLACE.exec(failure.place ?? "")
      ?.slice(1)
      .map(Number) ?? [];
  const headers = deadLetterHeaders(
    retry.headers.filter(({ key }) => key !== RocketmqHeader.retryOf),
    {
      topic: validTopic(failure.clientTopic) ?? "",
      partition,
      offset,
      "timestamp-ms": timestampMs,
      group: failure.group,
      attempts: failure.attempts,
      error: `the consumer has given up after attempt ${failure.attempts}`,
      reason,
    },
  );
  return { ...retry, headers };
}
