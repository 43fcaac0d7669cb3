import type { NodeId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";

interface Link {
  readonly incarnation: string;
  /** The newest feature level that the broker supports. */
  readonly featureLevel: number;
  readonly sinceMs: number;
}

/** Holds this broker's links to the other brokers for `LocalView`: which are up, and when and why the others ended. */
export class LinkTable {
  readonly #clock: Clock;
  readonly #links = new Map<NodeId, Link>();
  /** When the last link to each broker went down, on the monotonic clock, and whether it went down by silence. */
  readonly #ends = new Map<NodeId, { readonly atMs: number; readonly isSilent: boolean }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns undefined while the link is down. */
  get(nodeId: NodeId): Link | undefined {
    return this.#links.get(nodeId);
  }

  up(nodeId: NodeId, incarnation: string, featureLevel: number): void {
    this.#links.set(nodeId, { incarnation, featureLevel, sinceMs: this.#clock.monotonicMs() });
  }

  /** Returns false if the link was down already. */
  down(nodeId: NodeId, why: "closed" | "silent"): boolean {
    if (!this.#links.delete(nodeId)) return false;
    this.#ends.set(nodeId, { atMs: this.#clock.monotonicMs(), isSilent: why === "silent" });
    return true;
  }

  upForMs(nodeId: NodeId): number | undefined {
    const link = this.#links.get(nodeId);
    return link && this.#clock.monotonicMs() - link.sinceMs;
  }

  /** Returns the time since the last link to a broker ended, even if a new one is up. */
  endedAgoMs(nodeId: NodeId): number | undefined {
    const end = this.#ends.get(nodeId);
    return end && this.#clock.monotonicMs() - end.atMs;
  }

  hasEndedInSilence(nodeId: NodeId): boolean {
    return this.#ends.get(nodeId)?.isSilent === true;
  }
}
