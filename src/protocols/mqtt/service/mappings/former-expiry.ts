import { pause } from "../../../../base/waiting.ts";
import { mappingLimits } from "../../model/mapping.ts";
import { changeMqtt } from "../../state/mappings/mqtt-admin.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { expected } from "../retrying.ts";

const CHECK_MS = 60_000;

/**
 * Lets the controller forget former mappings, so that feeds stop reading their topics. It has no timer while there are
 * none.
 */
export class FormerExpiry {
  readonly #routing: MqttRouting;
  readonly #stopping = new AbortController();
  readonly #unwatch: () => void;
  #isRunning = false;

  constructor(routing: MqttRouting) {
    this.#routing = routing;
    this.#unwatch = routing.view.watch(() => this.#wake());
    this.#wake();
  }

  stop(): void {
    this.#unwatch();
    this.#stopping.abort();
  }

  get #hasWork(): boolean {
    const { view } = this.#routing;
    return mqttOf(view).former.length > 0 && view.controller === view.self && !this.#stopping.signal.aborted;
  }

  #wake(): void {
    if (!this.#isRunning && this.#hasWork) void this.#run();
  }

  async #run(): Promise<void> {
    const { clock } = this.#routing;
    this.#isRunning = true;
    // The hour may have passed while the cluster was down. Feeds then need time for the last records of the former
    // topics.
    await pause(clock, mappingLimits.overlapMs, this.#stopping.signal);
    while (this.#hasWork) {
      // The next check tries again.
      await this.#forget().catch(expected);
      await pause(clock, CHECK_MS, this.#stopping.signal);
    }
    this.#isRunning = false;
  }

  async #forget(): Promise<void> {
    const { view, time, mqtt } = this.#routing;
    const { earliestMs } = time.now();
    const due = mqttOf(view).former.findLast(({ replacedMs }) => replacedMs + mappingLimits.keptMs <= earliestMs);
    if (due === undefined) return;
    await mqtt.retained.awaitMoves(mqtt.stopped);
    await changeMqtt(this.#routing, { kind: "forget-mqtt-mappings", throughVersion: due.version });
  }
}
