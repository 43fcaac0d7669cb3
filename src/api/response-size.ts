/** Keeps responses within the size that clients accept. */
import type { Reason } from "../base/errors.ts";
import { limits, MIB } from "../base/limits.ts";
import type { Init, StatusMessage } from "../wire/messages/messages.ts";
import { briefStatus, fromStatus, statusBytes } from "../wire/status.ts";

/** The maximum size of a response: the 4 MiB that gRPC clients accept by default, minus a reserve. */
export const responseBytesMax: number = limits.responseBytes + MIB - 4_096;

/** Returns how many of the first items fit into `bytesMax` bytes together. The first item always counts. */
export function fitting<Item>(items: readonly Item[], bytesMax: number, bytesOf: (item: Item) => number): number {
  let bytes = 0;
  const end = items.findIndex((item, at) => {
    bytes += bytesOf(item);
    return at > 0 && bytes > bytesMax;
  });
  return end < 0 ? items.length : end;
}

/** An error in a response. Errors take a few hundred bytes each, and a response may contain many thousands of them. */
export interface ErrorInResponse {
  readonly error: StatusMessage | null;
  /** The number of times that the error occurs in the response. */
  readonly times: number;
}
/** The two forms of an error: for its first occurrence in a response, and for later ones. */
export interface FittedError {
  readonly first: Init<StatusMessage> | null;
  readonly again: Init<StatusMessage> | null;
}

/**
 * Shortens errors if they do not fit into `bytesMax` bytes together. The first error of each reason then stays
 * complete. The others keep their status code and, if there is room, their reason. Returns one result for each error,
 * in their order.
 */
export function fitErrors(errors: readonly ErrorInResponse[], bytesMax: number): readonly FittedError[] {
  const complete = errors.map(({ error }) => ({ first: error, again: error }));
  if (bytesOf(errors, complete) <= bytesMax) return complete;
  const withReason = shorten(errors, (reason) => reason);
  return bytesOf(errors, withReason) <= bytesMax ? withReason : shorten(errors, () => undefined);
}

function shorten(
  errors: readonly ErrorInResponse[],
  reasonToKeep: (reason: Reason) => Reason | undefined,
): FittedError[] {
  const seen = new Set<Reason>();
  return errors.map(({ error }) => {
    if (error === null) return { first: null, again: null };
    const reason = fromStatus(error).reason;
    const again = briefStatus(error.code, reasonToKeep(reason));
    const first = seen.has(reason) ? again : error;
    seen.add(reason);
    return { first, again };
  });
}

function bytesOf(errors: readonly ErrorInResponse[], fitted: readonly FittedError[]): number {
  let bytes = 0;
  for (const [at, { first, again }] of fitted.entries()) {
    if (first === null || again === null) continue;
    bytes += statusBytes(first) + ((errors[at]?.times ?? 1) - 1) * statusBytes(again);
  }
  return bytes;
}
