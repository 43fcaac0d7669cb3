import { type QuireError, toQuireError } from "../../../base/errors.js";
import type { ProducerInfo } from "../../../cluster/view.js";

/** The sequences of one epoch in one partition. */
export interface ProducerEpoch {
  readonly producerId: number;
  readonly epoch: number;
  nextSequence: number;
}

/**
 * The idempotent producer of this broker. All partitions draw their epochs from one counter, so a new epoch is above every earlier one of its partition, and
 * fences a late batch of those. No state of a partition need therefore outlive its queue. A restarted broker gets a new id.
 */
export class WriteProducer {
  /** Why the last request for an id has failed. */
  failure: QuireError | undefined;
  readonly #takeId: () => Promise<ProducerInfo>;
  readonly #onId: () => void;
  #identity: ProducerInfo | undefined;
  #usedEpochs = 0;
  #isAsking = false;

  constructor(takeId: () => Promise<ProducerInfo>, onId: () => void) {
    this.#takeId = takeId;
    this.#onId = onId;
  }

  /** Returns undefined while the producer has no id with unused epochs, and asks for one. */
  newEpoch(): ProducerEpoch | undefined {
    const identity = this.#identity;
    if (identity !== undefined && this.#usedEpochs < identity.epochs) {
      return { producerId: identity.producerId, epoch: identity.epoch + this.#usedEpochs++, nextSequence: 0 };
    }
    if (!this.#isAsking) void this.#ask();
    return undefined;
  }

  /** Gives up an id that a partition has fenced. Without logins, any client can write with it in a higher epoch. */
  retire(producerId: number): void {
    if (this.#identity?.producerId === producerId) this.#identity = undefined;
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    try {
      this.#identity = await this.#takeId();
      this.#usedEpochs = 0;
      this.failure = undefined;
      this.#onId();
    } catch (thrown) {
      this.failure = toQuireError(thrown);
    }
    this.#isAsking = false;
  }
}
