import { QuireError, type Table } from "../../../../src/client/index.ts";

/**
 * Returns whether a table has ended at a damaged object of the store, as the manual says. Its program then opens a new
 * one. Any other end goes to `fail`.
 */
export function endsAtDamage(table: Table<string>, fail: (thrown: unknown) => void): () => boolean {
  let hasEnded = false;
  table.done.catch((thrown: unknown) => {
    if (thrown instanceof QuireError && thrown.reason === "STORE_DAMAGED") hasEnded = true;
    else fail(thrown);
  });
  return () => hasEnded;
}
