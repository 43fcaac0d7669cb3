import type { Timer } from "../../base/ports.ts";
import { systemClock } from "../../base/system-ports.ts";
import { printable } from "../../base/text/printable.ts";
import type { Quire } from "../../client/index.ts";
import { findHoldUp, type ReadPartitions } from "../../console/find-hold-up.ts";
import { printMessage } from "../output/print.ts";

const CHECK_MS = 2_000;

/** Says on standard error when a reader gets no records because a transaction is open. Names each transaction once. */
export class HoldUpNotice {
  readonly #quire: Quire;
  readonly #read: ReadPartitions;
  #timer: Timer | undefined;
  #hasReceived = false;
  #namedId: string | undefined;

  constructor(quire: Quire, read: ReadPartitions) {
    this.#quire = quire;
    this.#read = read;
    this.#checkLater();
  }

  /** Call this for each record. */
  received(): void {
    this.#hasReceived = true;
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #checkLater(): void {
    this.#hasReceived = false;
    this.#timer = systemClock.after(CHECK_MS, () => void this.#check());
  }

  async #check(): Promise<void> {
    // The reader does not depend on this request, which fails in a cluster without transactions, for example.
    const transactions = this.#quire.transactions();
    const list = this.#hasReceived ? undefined : await transactions.list().catch(() => undefined);
    if (this.#timer === undefined) return;
    const holdUp = list && findHoldUp(list, this.#read);
    if (holdUp !== undefined && holdUp.id !== this.#namedId) {
      this.#namedId = holdUp.id;
      printMessage(`quire: ${printable(holdUp.text)}; --uncommitted does not wait`);
    }
    this.#checkLater();
  }
}
