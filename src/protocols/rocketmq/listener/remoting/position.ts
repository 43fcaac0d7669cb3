/**
 * RocketMQ finds a message by its position in the broker's only log, and a client that returns a message names no
 * queue. Here a position is 1 bit for the retry topic, 14 for the partition and 48 for the offset.
 */
import { shown } from "../../../../base/shown.js";
import { ResponseCode } from "./command.js";
import { RemotingRefusal } from "./refusal.js";

export interface Place {
  readonly partition: number;
  readonly offset: number;
  /** Whether the message lies in the retry topic of its reader, who then names the original topic. */
  readonly isRetry?: boolean | undefined;
}

const OFFSET_BITS = 48n;
const RETRY = 1 << 14;

export const positionOf = ({ partition, offset, isRetry }: Place): bigint =>
  (BigInt(isRetry ? partition | RETRY : partition) << OFFSET_BITS) | BigInt(offset);

/** @throws RemotingRefusal INVALID_PARAMETER */
export function placeOf(position: string | bigint): Place & { readonly isRetry: boolean } {
  const text = String(position);
  if (!/^\d{1,19}$/.test(text) || BigInt(text) >> 63n !== 0n)
    throw new RemotingRefusal(ResponseCode.INVALID_PARAMETER, `${shown(text)} is not the position of a message`);
  const high = Number(BigInt(text) >> OFFSET_BITS);
  const offset = Number(BigInt.asUintN(Number(OFFSET_BITS), BigInt(text)));
  return { partition: high & (RETRY - 1), offset, isRetry: high >= RETRY };
}

/** The id that clients derive from a message's store host and position, and from which they read the position. */
export const offsetMessageId = (storeHost: Buffer, position: bigint): string =>
  (storeHost.toString("hex") + position.toString(16).padStart(16, "0")).toUpperCase();
