import type { CountDropped, DropReason } from "../../base/mqtt/losses.js";
import type { Routing } from "../routing.js";

const LOG_PERIOD_MS = 60_000;

/** Counts the messages that this broker has dropped. It logs each reason at most once a minute. */
export class DroppedMessages {
  /** Since the start of the broker. */
  readonly totals = new Map<DropReason, number>();
  readonly #loggedMs = new Map<DropReason, number>();
  readonly #routing: Routing;

  constructor(routing: Routing) {
    this.#routing = routing;
  }

  readonly count: CountDropped = (reason, count, about) => {
    if (count === 0) return;
    const { clock, mqttBroker } = this.#routing;
    const total = (this.totals.get(reason) ?? 0) + count;
    this.totals.set(reason, total);
    const nowMs = clock.monotonicMs();
    if (nowMs - (this.#loggedMs.get(reason) ?? -LOG_PERIOD_MS) < LOG_PERIOD_MS) return;
    this.#loggedMs.set(reason, nowMs);
    const isRequested = reason === "message_expired" || reason === "session_ended";
    mqttBroker.logger[isRequested ? "info" : "warn"]({ reason, count, total, ...about }, "dropped MQTT messages; docs/mqtt.md explains the reasons");
  };
}
