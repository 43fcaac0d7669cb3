import { QuireError } from "../../base/errors.ts";
import {
  PLAYGROUND_ACTIONS,
  type Playground,
  type PlaygroundAction,
  type PlaygroundBroker,
} from "../../console/playground.ts";
import type { BrokerProcess } from "../../tools/local-cluster/broker-process.ts";
import { resumeOnExit } from "./resume-on-exit.ts";

/** Kills, pauses and starts the brokers of a local cluster. */
export class LocalPlayground implements Playground {
  readonly #brokers: readonly BrokerProcess[];
  readonly #onChange: (broker: BrokerProcess, action: PlaygroundAction) => void;
  /** The paused brokers, with the functions that end the provisions of `resumeOnExit`. */
  readonly #paused = new Map<BrokerProcess, () => void>();

  /** @param onChange called when a broker has reached its new state */
  constructor(brokers: readonly BrokerProcess[], onChange: (broker: BrokerProcess, action: PlaygroundAction) => void) {
    this.#brokers = brokers;
    this.#onChange = onChange;
  }

  brokers(): PlaygroundBroker[] {
    return this.#brokers.map((broker) => ({
      nodeId: broker.nodeId,
      address: broker.address,
      state: this.#stateOf(broker),
    }));
  }

  /** @throws QuireError INVALID_FIELD; NOT_READY if the broker does not start; UNSUPPORTED for a pause on Windows */
  async change(nodeId: number, action: PlaygroundAction): Promise<void> {
    const broker = this.#brokers.find((each) => each.nodeId === nodeId);
    if (broker === undefined) throw new QuireError("INVALID_FIELD", `there is no broker ${nodeId}`);
    const state = this.#stateOf(broker);
    const possible = PLAYGROUND_ACTIONS[state];
    if (!possible.includes(action))
      throw new QuireError("INVALID_FIELD", `broker ${nodeId} is ${state}; possible: ${possible.join(", ")}`);
    await this.#apply(broker, action);
    this.#onChange(broker, action);
  }

  #stateOf(broker: BrokerProcess): PlaygroundBroker["state"] {
    if (!broker.isRunning) return "stopped";
    return this.#paused.has(broker) ? "paused" : "running";
  }

  async #apply(broker: BrokerProcess, action: PlaygroundAction): Promise<void> {
    switch (action) {
      case "kill":
        broker.signal("SIGKILL");
        return await broker.gone();
      case "start":
        return await broker.start();
      case "pause":
        if (process.platform === "win32")
          throw new QuireError("UNSUPPORTED", "Windows has no signal that pauses a process; kill the broker instead");
        broker.signal("SIGSTOP");
        this.#paused.set(broker, resumeOnExit(broker.pid));
        void broker.gone().then(() => this.#forgetPause(broker));
        return;
      case "resume":
        this.#forgetPause(broker);
        broker.signal("SIGCONT");
        return;
    }
  }

  #forgetPause(broker: BrokerProcess): void {
    this.#paused.get(broker)?.();
    this.#paused.delete(broker);
  }
}
