import { type Quire, QuireError } from "../../client/index.ts";
import { findHoldUp, type ReadPartitions } from "../find-hold-up.ts";

const LIST_TIMEOUT_MS = 3_000;

/**
 * Replaces the error of a read that has timed out, if an open transaction explains it. Returns all other errors
 * unchanged.
 */
export async function explainWait(quire: Quire, read: ReadPartitions, thrown: unknown): Promise<unknown> {
  if (!(thrown instanceof QuireError && thrown.reason === "DEADLINE")) return thrown;
  const transactions = quire.transactions();
  const list = await transactions.list({ timeoutMs: LIST_TIMEOUT_MS }).catch(() => undefined);
  const holdUp = list && findHoldUp(list, read);
  return holdUp === undefined
    ? thrown
    : new QuireError("DEADLINE", `${holdUp.text}; try again when it has ended, or see the page Transactions`);
}
