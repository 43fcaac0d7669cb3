import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import type { Source } from "../mappings-port.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import type { RetainedCalls } from "./retained-calls.ts";

/**
 * Remembers which sources have handed over their messages since the mappings last changed, so that a broker asks each
 * of them once.
 */
export class Arrivals {
  readonly #view: MqttRouting["view"];
  readonly #calls: RetainedCalls;
  readonly #known = new WeakMap<Source, { readonly version: number; outcome: true | Promise<boolean> }>();

  constructor(view: MqttRouting["view"], calls: RetainedCalls) {
    this.#view = view;
    this.#calls = calls;
  }

  /** Returns false if a move takes longer than `moveWaitMs`. @throws QuireError */
  async from(sources: readonly Source[]): Promise<boolean> {
    const pending = sources.map((source) => this.#outcomeOf(source)).filter((outcome) => outcome !== true);
    return !(await Promise.all(pending)).includes(false);
  }

  #outcomeOf(source: Source): true | Promise<boolean> {
    const { version } = mqttOf(this.#view);
    const known = this.#known.get(source);
    if (known?.version === version) return known.outcome;
    const outcome = this.#calls.settle(source.id, undefined);
    const forget = (): boolean => this.#known.delete(source);
    this.#known.set(source, { version, outcome });
    outcome.then((isDone) => (isDone ? this.#known.set(source, { version, outcome: true }) : forget()), forget);
    return outcome;
  }
}
