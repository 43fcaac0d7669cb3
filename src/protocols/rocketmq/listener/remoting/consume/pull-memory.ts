import { Fifo } from "../../../../../base/algorithms/fifo.ts";
import { pullLimits } from "./pull-limits.ts";

/** Sets the bytes that one pull or one read holds. It must end with 0. */
export type Charge = (bytes: number) => void;

export interface ConnectionMemory {
  readonly bytes: number;
  newCharge(): Charge;
  /** Calls `begin` when there is room, at once if possible. It must set its charge before it returns. */
  whenFree<Result>(begin: () => Result): Promise<Result>;
}

interface Account {
  bytes: number;
  readonly waiting: Fifo<() => void>;
}

/**
 * The records that running pulls and reads hold. They cannot be dropped like those of idle cursors, so further reads
 * wait. A pull that waits for a read holds none, and a limit is exceeded by at most one read.
 */
export class PullMemory {
  #bytes = 0;
  /** The connections with waiting reads take turns. One without room returns when it releases memory. */
  readonly #turns = new Set<Account>();

  get bytes(): number {
    return this.#bytes;
  }

  connect(): ConnectionMemory {
    const account: Account = { bytes: 0, waiting: new Fifo() };
    return {
      get bytes() {
        return account.bytes;
      },
      newCharge: () => {
        let charged = 0;
        return (bytes) => {
          const added = bytes - charged;
          charged = bytes;
          account.bytes += added;
          this.#bytes += added;
          if (added < 0) this.#resume(account);
        };
      },
      whenFree: (begin) =>
        new Promise((resolve, reject) => {
          account.waiting.push(() => {
            try {
              resolve(begin());
            } catch (thrown) {
              reject(thrown);
            }
          });
          this.#resume(account);
        }),
    };
  }

  #resume(changed: Account): void {
    if (changed.waiting.size > 0) this.#turns.add(changed);
    for (const account of this.#turns) {
      if (this.#bytes >= pullLimits.broker.bytes) return;
      this.#turns.delete(account);
      if (account.bytes >= pullLimits.connection.bytes) continue;
      const begin = account.waiting.shift();
      if (account.waiting.size > 0) this.#turns.add(account);
      begin?.();
    }
  }
}
