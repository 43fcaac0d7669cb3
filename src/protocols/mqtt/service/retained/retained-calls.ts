/** The requests to the leader of a source. They are part of the protocol between brokers. */
import type { NameRange } from "../../state/retained/find-rows.ts";
import type { Copy } from "../../state/retained/retained-entry.ts";
import type { LeaderCall } from "../leader-calls-port.ts";

/**
 * With this time, a restored message replaces those that were restored before it, and none that this cluster has
 * accepted itself.
 */
export const RESTORED_MS = 0;

/** A `Copy` with its value in base64. */
export type SentCopy = Omit<Copy, "value"> & { readonly value: string };

export const toSent = (copy: Copy): SentCopy => ({ ...copy, value: copy.value.toString("base64") });
export const fromSent = (sent: SentCopy): Copy => ({ ...sent, value: Buffer.from(sent.value, "base64") });

export interface PageRequest extends NameRange {
  /**
   * See `RetainedQuery`. Absent: the answer reflects all readable records that were acknowledged before the request.
   */
  readonly before?: number | undefined;
  readonly countMax: number;
}

export interface PageAnswer {
  readonly copies: readonly SentCopy[];
  readonly next: string | undefined;
}

export interface AdoptRequest {
  readonly copies: readonly SentCopy[];
  /** Restored messages replace deletions. */
  readonly isRestore: boolean;
  /** Present if the sender is a descendant. The home's records before this offset are older, whatever their times. */
  readonly fence?: number | undefined;
}

export interface RetainedRecord extends Pick<Copy, "key" | "offset"> {
  readonly timestampMs: number;
}

export interface RetainedUsage {
  readonly count: number;
  /** The size of names, payloads and properties. */
  readonly bytes: number;
}

export interface RetainedCalls {
  readonly page: LeaderCall<PageRequest, PageAnswer>;
  /**
   * Like `page`, for several filters without wildcards. They share the size of one page, and those that do not fit
   * get an empty one.
   */
  readonly lookup: LeaderCall<readonly PageRequest[], readonly PageAnswer[]>;
  /** Deletes the messages of a page. */
  readonly delete: LeaderCall<NameRange, { readonly count: number; readonly next: string | undefined }>;
  /**
   * Stores messages unless newer ones exist. Answers how many it has stored, or `elsewhere` if one of the names has
   * another home.
   */
  readonly adopt: LeaderCall<AdoptRequest, number | "elsewhere">;
  /** See `Retained.locate`. The records have different names. */
  readonly locate: LeaderCall<readonly RetainedRecord[], null>;
  /** Answers true if the partition has handed over all messages with another home, and false if that takes longer. */
  readonly settle: LeaderCall<undefined, boolean>;
  readonly usage: LeaderCall<undefined, RetainedUsage>;
}
