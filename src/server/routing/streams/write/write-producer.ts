import { type QuireError, toQuireError } from "../../../../base/errors.ts";
import type { ProducerInfo } from "../../../../core/cluster/view.ts";

interface Identity extends ProducerInfo {
  usedEpochs: number;
}

/** The sequences of one epoch in one partition. */
export interface ProducerEpoch {
  readonly identity: Identity;
  readonly epoch: number;
  nextSequence: number;
}

/**
 * The idempotent producer of this broker. All partitions draw the epochs of an id from one counter, so a new epoch is
 * above every earlier one of its partition, and fences a late batch of those. Another id fences nothing, so half of the
 * epochs of each id are reserved for fencing. A restarted broker gets a new id, because its former sessions write
 * nothing more.
 */
export class WriteProducer {
  /** Why the last request for an id has failed. */
  failure: QuireError | undefined;
  readonly #takeId: () => Promise<ProducerInfo>;
  readonly #onId: () => void;
  #identity: Identity | undefined;
  #isAsking = false;

  constructor(takeId: () => Promise<ProducerInfo>, onId: () => void) {
    this.#takeId = takeId;
    this.#onId = onId;
  }

  /**
   * Returns undefined while the producer has no id with unused epochs, and asks for one.
   *
   * @param unfenced the epoch of a batch that may still reach the partition. The new epoch has the same id, even if the
   *   producer has left that id.
   */
  newEpoch(unfenced: ProducerEpoch | undefined): ProducerEpoch | undefined {
    if (unfenced !== undefined && unfenced.identity.usedEpochs < unfenced.identity.epochs)
      return nextEpochOf(unfenced.identity);
    const identity = this.#identity;
    if (identity !== undefined && identity.usedEpochs < identity.epochs / 2) return nextEpochOf(identity);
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
      this.#identity = { ...(await this.#takeId()), usedEpochs: 0 };
      this.failure = undefined;
      this.#onId();
    } catch (thrown) {
      this.failure = toQuireError(thrown);
    }
    this.#isAsking = false;
  }
}

const nextEpochOf = (identity: Identity): ProducerEpoch => ({
  identity,
  epoch: identity.epoch + identity.usedEpochs++,
  nextSequence: 0,
});
