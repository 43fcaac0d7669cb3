/**
 * RocketMQ finds a message by its position in the broker's only log, and a client that returns a message names no
 * queue. Here a position is 1 bit for the retry topic, 14 for the partition and 48 for the offset.
 *
 * The C++ client does not even name the topic. Its positions therefore give 12 of the offset's bits to a tag.
 */
import { crc32 } from "../../../../base/algorithms/crc32.ts";
import { shown } from "../../../../base/shown.ts";
import { ResponseCode } from "./command.ts";
import { RemotingRefusal } from "./refusal.ts";

export interface Place {
  readonly partition: number;
  readonly offset: number;
  /** Whether the message lies in the retry topic of its reader, who then names the original topic. */
  readonly isRetry?: boolean | undefined;
  /** See `tagOf`. */
  readonly topicTag?: number | undefined;
}

const OFFSET_BITS = 48n;
const RETRY = 1 << 14;
const TAG_UNIT = 2 ** 36;
const TAG_MIN = 1 << 11;

/** The language of the C++ client, and of the older clients for Python and Node that are built on it. */
export const CPP = "CPP";

/** Takes Quire's name. The highest bit of a tag is always set. */
export const tagOf = (topic: string): number => TAG_MIN | (crc32(Buffer.from(topic)) & (TAG_MIN - 1));

export const positionOf = ({ partition, offset, isRetry, topicTag }: Place): bigint =>
  (BigInt(isRetry ? partition | RETRY : partition) << OFFSET_BITS) |
  BigInt(topicTag === undefined || offset >= TAG_UNIT ? offset : topicTag * TAG_UNIT + offset);

/** @throws RemotingRefusal INVALID_PARAMETER */
export function placeOf(position: string | bigint, language = ""): Place & { readonly isRetry: boolean } {
  const text = String(position);
  if (!/^\d{1,19}$/.test(text) || BigInt(text) >> 63n !== 0n)
    throw new RemotingRefusal(ResponseCode.INVALID_PARAMETER, `${shown(text)} is not the position of a message`);
  const high = Number(BigInt(text) >> OFFSET_BITS);
  const offset = Number(BigInt.asUintN(Number(OFFSET_BITS), BigInt(text)));
  const place = { partition: high & (RETRY - 1), offset, isRetry: high >= RETRY };
  const topicTag = Math.floor(offset / TAG_UNIT);
  return language !== CPP || topicTag < TAG_MIN ? place : { ...place, offset: offset % TAG_UNIT, topicTag };
}

/** The id that clients derive from a message's store host and position, and from which they read the position. */
export const offsetMessageId = (storeHost: Buffer, position: bigint): string =>
  (storeHost.toString("hex") + position.toString(16).padStart(16, "0")).toUpperCase();
