import { MIB } from "../../../base/limits.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import { type Quire, type Topic, text } from "../../../client/index.ts";
import { errorAnswer } from "../api-error.ts";
import type { Acknowledgement } from "../messages.ts";

const TOPIC = "playground-acknowledgements";
const SEND_MS = 20;
/**
 * The maximum number of records that wait for their acknowledgement. While no broker answers, further ones are not
 * sent.
 */
const PENDING_MAX = 2_000;
const KEPT_MS = 60_000;

type Viewer = (acknowledgement: Acknowledgement) => void;

/**
 * Sends a small record every 20 ms while somebody watches, in turn to one partition for each broker. The loss of any
 * broker therefore shows as a pause.
 */
export class AcknowledgementSender {
  readonly #clock: Clock;
  readonly #brokers: () => number;
  readonly #viewers = new Set<Viewer>();
  #timer: Timer | undefined;
  #sent = 0;
  #pending = 0;

  /** @param brokers returns the number of brokers */
  constructor(clock: Clock, brokers: () => number) {
    this.#clock = clock;
    this.#brokers = brokers;
  }

  /** Calls `viewer` with each outcome until the returned function is called. All viewers share the records. */
  async watch(quire: Quire, viewer: Viewer): Promise<() => void> {
    const topic = quire.topic(TOPIC, { serializer: text });
    const settings = { retentionMs: KEPT_MS, segmentAgeMs: KEPT_MS, segmentBytes: MIB };
    const { partitions } = await topic.create({ partitions: this.#brokers(), settings, ifNotExists: true });
    this.#viewers.add(viewer);
    this.#timer ??= this.#clock.every(SEND_MS, () => void this.#send(topic, partitions));
    return () => {
      this.#viewers.delete(viewer);
      if (this.#viewers.size > 0) return;
      this.#timer?.cancel();
      this.#timer = undefined;
    };
  }

  async #send(topic: Topic<string>, partitions: number): Promise<void> {
    if (this.#pending >= PENDING_MAX) return;
    this.#pending += 1;
    this.#sent += 1;
    const sent = { partition: this.#sent % partitions, sentMs: this.#clock.wallMs() };
    const startMs = this.#clock.monotonicMs();
    let outcome: Acknowledgement;
    try {
      await topic.send(String(this.#sent), { partition: sent.partition });
      outcome = { ...sent, tookMs: this.#clock.monotonicMs() - startMs };
    } catch (thrown) {
      outcome = { ...sent, error: errorAnswer(thrown).error.message };
    }
    this.#pending -= 1;
    for (const viewer of this.#viewers) viewer(outcome);
  }
}
