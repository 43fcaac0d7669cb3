import { QuireError } from "./errors.ts";

/** A write that an object store has refused for lack of space. Deletions may still work. */
export class StoreFull extends QuireError {}

/** The failure of every deletion from a tiered store after a move. */
export const MOVED_ADVICE =
  "a data folder of this cluster was copied or has a new address, so nothing is deleted from the store; " +
  "in the cluster that shall keep the store, run quire restore --attach --take-over";

/** After this many failures in a row, the fault lies with the whole store. */
const IN_A_ROW_MAX = 32;
const REASONS: readonly QuireError["reason"][] = [
  "STORE_UNAVAILABLE",
  "STORE_DAMAGED",
  "BACKUP_STORE_FAILED",
  "PERMISSION_DENIED",
];

export const isStoreFailure = (thrown: unknown): thrown is QuireError =>
  thrown instanceof QuireError && REASONS.includes(thrown.reason);

/** Lets the work on many objects of a store continue after single ones have failed. */
export class StoreFailures {
  #first: QuireError | undefined;
  #inARow = 0;

  /**
   * Returns the failure of `work`, if any.
   *
   * @throws all other errors, and the first failure once the store seems to be down
   */
  async attempt(work: () => Promise<unknown>): Promise<QuireError | undefined> {
    try {
      await work();
      this.#inARow = 0;
      return undefined;
    } catch (thrown) {
      if (!isStoreFailure(thrown)) throw thrown;
      this.#first ??= thrown;
      if (++this.#inARow >= IN_A_ROW_MAX) throw this.#first;
      return thrown;
    }
  }

  throwFirst(): void {
    if (this.#first !== undefined) throw this.#first;
  }
}
