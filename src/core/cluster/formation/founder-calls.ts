import type { Clock, Logger, Timer } from "../../../base/ports.ts";
import type { ClusterView } from "../view.ts";
import type { ProbeAnswer } from "./formation-types.ts";
import type { FoundingPeer } from "./peer-list.ts";

export interface FounderCallsOptions {
  readonly view: Pick<ClusterView, "self" | "clusterId" | "controller" | "brokers" | "isAlive" | "watch">;
  /** Returns all founders, including removed ones, at their last known addresses. */
  readonly founders: () => readonly FoundingPeer[];
  /** The peer list in the founding record. */
  readonly peerList: string;
  readonly call: (founder: FoundingPeer) => Promise<ProbeAnswer>;
  readonly intervalMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Keeps founders with empty folders from creating a second cluster. Their settings and disks are the same as at a first
 * start, and name no broker that joined later, so only the cluster can tell them that it exists. While no founder is
 * connected, the controller therefore calls their addresses, and without a controller every broker does. A connected
 * founder makes the calls unnecessary, because it answers the probes of the others.
 *
 * Founders listen for a call before they found a cluster. Neither calls nor join addresses help while all other brokers
 * are unreachable. Only a mandatory setting for first starts could, and existing configurations have none.
 */
export class FounderCalls {
  readonly #options: FounderCallsOptions;
  readonly #unwatch: () => void;
  /** The addresses whose last call has not ended. */
  readonly #calling = new Set<string>();
  #timer: Timer | undefined;
  /** The id of the last second cluster that was logged. */
  #reported: string | undefined;

  constructor(options: FounderCallsOptions) {
    this.#options = options;
    this.#unwatch = options.view.watch(() => this.#check());
    this.#check();
  }

  stop(): void {
    this.#unwatch();
    this.#timer?.cancel();
  }

  #check(): void {
    const { founders, intervalMs, clock } = this.#options;
    if (this.#isNeeded()) {
      this.#timer ??= clock.after(intervalMs, () => {
        this.#timer = undefined;
        this.#check();
        for (const founder of founders()) if (!this.#calling.has(founder.peerAddress)) void this.#call(founder);
      });
      return;
    }
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #isNeeded(): boolean {
    const { view, founders } = this.#options;
    if ((view.controller ?? view.self) !== view.self) return false;
    const addresses = founders().map(({ peerAddress }) => peerAddress);
    return !view.brokers().some(({ nodeId, peerAddress }) => view.isAlive(nodeId) && addresses.includes(peerAddress));
  }

  async #call(founder: FoundingPeer): Promise<void> {
    const { view, peerList, call, logger } = this.#options;
    this.#calling.add(founder.peerAddress);
    // No answer is the normal case, because removed founders are switched off.
    const answer = await call(founder).catch(() => undefined);
    this.#calling.delete(founder.peerAddress);
    const clusterId = answer?.founders === peerList ? answer.clusterId : undefined;
    if (clusterId === undefined || clusterId === view.clusterId || clusterId === this.#reported) return;
    this.#reported = clusterId;
    logger.warn(
      { ...founder, clusterId },
      "a second cluster runs with the settings of this cluster's founders, " +
        "and programs that start with their addresses use it; unless that is intended, stop its brokers",
    );
  }
}
