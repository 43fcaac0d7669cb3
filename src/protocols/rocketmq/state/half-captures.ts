/** The pages in which backups keep half messages: a JSON list of `HalfMessage`. Later releases must still read them. */

import { sumOf } from "../../../base/algorithms/sum-of.ts";
import { QuireError } from "../../../base/errors.ts";
import { isJsonObject } from "../../../base/is-json-object.ts";
import { KIB } from "../../../base/limits.ts";
import type { RecordCodec } from "../../../core/broker/formats/record-codec.ts";
import type { Deadlines, Expiring, Slot } from "../../../core/broker/partition/deadlines.ts";
import { findState } from "../../../core/broker/partition/partition-state.ts";
import type { Replica } from "../../../core/replica/replica-ports.ts";
import { type HalfMessage, halfLimits, partitionOfTransaction } from "./half-messages-port.ts";
import { bytesOf, HalfState } from "./half-state.ts";

export interface HalfCapturePage {
  readonly page: Buffer;
  /** 0 on the last page. */
  readonly nextPosition: number;
}

const PAGE_BYTES = 512 * KIB;
const KEPT_MS = 600_000;
const KEPT_BYTES_MAX = 2 * halfLimits.bytesPerBroker;
const CAPTURE_BYTES = KIB;

/**
 * Keeps the half messages that partitions had at a capture, for a backup to read. Most are decided sooner than that.
 */
export class HalfCaptures {
  readonly #deadlines: Deadlines;
  readonly #kept = new Map<string, Expiring & { readonly messages: readonly HalfMessage[] }>();
  #bytes = 0;

  constructor(deadlines: Deadlines) {
    this.#deadlines = deadlines;
  }

  /** Returns the number of the capture, or 0 without messages. */
  keep(replica: Replica): number {
    const messages = [...(findState(replica, HalfState)?.messages.values() ?? [])];
    if (messages.length === 0) return 0;
    const key = `${replica.replicaSetId}/${replica.appliedIndex}`;
    const bytes = CAPTURE_BYTES + sumOf(messages, bytesOf);
    this.#kept.get(key)?.expire();
    this.#bytes += bytes;
    while (this.#bytes > KEPT_BYTES_MAX) this.#kept.values().next().value?.expire();
    const expire = (): void => {
      slot.delete(kept);
      this.#kept.delete(key);
      this.#bytes -= bytes;
    };
    const kept = { messages, expire };
    const slot: Slot = this.#deadlines.add(kept, KEPT_MS);
    this.#kept.set(key, kept);
    return replica.appliedIndex;
  }

  /** @throws QuireError PRECONDITION_FAILED */
  page({ replicaSetId }: Replica, capture: number, position: number): HalfCapturePage {
    const messages = this.#kept.get(`${replicaSetId}/${capture}`)?.messages;
    if (messages === undefined) {
      throw new QuireError(
        "PRECONDITION_FAILED",
        `capture ${capture} of half messages has expired, or its leader has changed; capture the partitions again`,
      );
    }
    let bytes = 0;
    const next = messages.findIndex((message, at) => {
      if (at >= position) bytes += Buffer.byteLength(JSON.stringify(message));
      return at > position && bytes > PAGE_BYTES;
    });
    return {
      page: Buffer.from(JSON.stringify(messages.slice(position, next < 0 ? undefined : next))),
      nextPosition: Math.max(0, next),
    };
  }
}

/**
 * Undecided messages get all their checks again, because producers need time to move to the restored cluster.
 *
 * @throws QuireError INVALID_FIELD
 */
export function decodeHalfPage(page: Buffer, partition: number, records: Pick<RecordCodec, "layout">): HalfMessage[] {
  const check = (given: HalfMessage): HalfMessage => {
    const { transactionId, messageId, user, clientId, sentTo, state, storedMs, dueMs, checksMax, checkIntervalMs } =
      given;
    const texts = { transactionId, messageId, user, clientId, sentTo };
    const numbers = { storedMs, dueMs, checksMax, checkIntervalMs, checks: state === "dead" ? given.checks : 0 };
    if (!Object.values(texts).every((text) => typeof text === "string" && text.length <= halfLimits.textLength))
      throw new Error("a text is invalid");
    if (!Object.values(numbers).every((number) => Number.isSafeInteger(number) && number >= 0))
      throw new Error("a number is invalid");
    if (partitionOfTransaction(transactionId) !== partition) throw new Error("a message belongs to another partition");
    if (state !== "dead" && state !== "undecided") throw new Error("a state is unknown");
    if (typeof given.record !== "string") throw new Error("a record is missing");
    const body = Buffer.from(given.record, "base64");
    records.layout(body, 1, halfLimits.recordBytes);
    return { ...texts, ...numbers, state, record: body.toString("base64") };
  };
  try {
    const list: unknown = JSON.parse(page.toString());
    if (!Array.isArray(list) || list.some((item) => !isJsonObject(item)))
      throw new Error("the page is not a list of objects");
    return list.map(check);
  } catch (cause) {
    const description =
      `is not a list of the half messages of partition ${partition}; ` +
      "pass the bytes from ExportHalfMessages unchanged";
    throw new QuireError("INVALID_FIELD", `page ${description}`, {
      details: { field: "page" },
      fields: [{ field: "page", description }],
      cause,
    });
  }
}
