import type { Clock, Timer } from "../../../../base/ports.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import type { Delivery, QueueConsumer } from "../amqp-queue.ts";
import type { StoredWorker } from "./stored-worker.ts";

/**
 * Passes deliveries to a consumer in order, although its room may have shrunk while they were on their way. They wait
 * briefly, because a congested socket usually recovers. Otherwise they return to the queue with all that follow them,
 * or later ones would overtake them.
 */
export class Surplus {
  readonly #consumer: QueueConsumer;
  readonly #clock: Clock;
  readonly #worker: StoredWorker;
  #waiting: readonly Delivery[] = [];
  #timer: Timer | undefined;
  #state: "open" | "returning" | "closed" = "open";

  constructor(consumer: QueueConsumer, worker: StoredWorker, clock: Clock) {
    this.#consumer = consumer;
    this.#clock = clock;
    this.#worker = worker;
  }

  /** The number of further deliveries that the queue should send. */
  get room(): number {
    return this.#state === "open" ? Math.max(0, this.#consumer.room - this.#waiting.length) : 0;
  }

  add(deliveries: readonly Delivery[]): void {
    if (this.#state !== "open") return void this.#worker.settle(deliveries, "release");
    this.#waiting = this.#waiting.length === 0 ? deliveries : this.#waiting.concat(deliveries);
    this.passOn();
  }

  /** Must be called when the consumer has more room. */
  passOn(): void {
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    const { room } = this.#consumer;
    this.#waiting = waiting.slice(room);
    if (this.#waiting.length === 0) this.#stopTimer();
    else this.#timer ??= this.#clock.after(amqpLimits.surplusMs, () => this.#giveBack());
    if (room > 0) this.#consumer.deliver(waiting.length <= room ? waiting : waiting.slice(0, room));
  }

  close(): void {
    this.#state = "closed";
    this.#releaseWaiting();
  }

  #giveBack(): void {
    this.#state = "returning";
    this.#releaseWaiting();
    void this.#worker.work.until("quiet", amqpLimits.leaderWaitMs).then(() => {
      if (this.#state === "closed") return;
      this.#state = "open";
      this.#worker.work.offer();
    });
  }

  #releaseWaiting(): void {
    this.#stopTimer();
    if (this.#waiting.length > 0) void this.#worker.settle(this.#waiting, "release");
    this.#waiting = [];
  }

  #stopTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
