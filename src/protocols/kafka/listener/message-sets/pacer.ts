import type { Clock } from "../../../../base/ports.ts";
import { SLICE_BYTES } from "../records/kafka-batches.ts";

/** A message costs about as much time as copying this many bytes, because it has a checksum of its own. */
const MESSAGE_COST_BYTES = 128;

/**
 * Lets other work run during conversions. It counts across conversions, because a request may need thousands of small
 * ones.
 */
export class Pacer {
  readonly #clock: Pick<Clock, "soon">;
  #bytes = 0;

  constructor(clock: Pick<Clock, "soon">) {
    this.#clock = clock;
  }

  /** Counts a message. Returns whether the caller must pause. */
  isDueAfter(messageBytes: number): boolean {
    this.#bytes += MESSAGE_COST_BYTES + messageBytes;
    return this.#bytes >= SLICE_BYTES;
  }

  async pause(): Promise<void> {
    await new Promise<void>((resolve) => this.#clock.soon(resolve));
    this.#bytes = 0;
  }
}
