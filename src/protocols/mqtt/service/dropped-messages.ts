import { type CountDropped, type DropReason, isRequested, type MqttReport } from "../model/losses.ts";
import type { MqttRouting } from "./mqtt-routing.ts";

const LOG_PERIOD_MS = 60_000;
/** A series of losses ends after this time without another. */
const RECENT_MS = 15 * 60_000;

/** Counts the messages that this broker has dropped. It logs each reason at most once a minute. */
export class DroppedMessages {
  /** Since the start of the broker. */
  readonly totals = new Map<DropReason, number>();
  readonly #loggedMs = new Map<DropReason, number>();
  readonly #series = new Map<DropReason, { readonly count: number; readonly endMs: number }>();
  readonly #routing: MqttRouting;

  constructor(routing: MqttRouting) {
    this.#routing = routing;
  }

  recent(): MqttReport["losses"] {
    const nowMs = this.#routing.clock.monotonicMs();
    return [...this.#series].flatMap(([reason, { count, endMs }]) =>
      nowMs < endMs && !isRequested(reason) ? { reason, count } : [],
    );
  }

  readonly count: CountDropped = (reason, count, about) => {
    if (count === 0) return;
    const { clock, mqttBroker } = this.#routing;
    const total = (this.totals.get(reason) ?? 0) + count;
    this.totals.set(reason, total);
    const nowMs = clock.monotonicMs();
    const series = this.#series.get(reason);
    this.#series.set(reason, {
      count: count + (series !== undefined && nowMs < series.endMs ? series.count : 0),
      endMs: nowMs + RECENT_MS,
    });
    if (nowMs - (this.#loggedMs.get(reason) ?? -LOG_PERIOD_MS) < LOG_PERIOD_MS) return;
    this.#loggedMs.set(reason, nowMs);
    mqttBroker.logger[isRequested(reason) ? "info" : "warn"](
      { reason, count, total, ...about },
      "dropped MQTT messages; docs/reference/mqtt.md explains the reasons",
    );
  };
}
