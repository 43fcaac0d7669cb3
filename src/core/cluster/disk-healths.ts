import type { DiskHealth } from "../../base/cluster/disk-health.ts";
import type { NodeId } from "../../base/ids.ts";

/** The health that each broker has announced for its disk. */
export class DiskHealths {
  readonly #disks = new Map<NodeId, { readonly health: DiskHealth; readonly confirmedMs: number }>();

  healthOf(nodeId: NodeId): DiskHealth {
    return this.#disks.get(nodeId)?.health ?? "healthy";
  }

  /**
   * Returns when a broker confirmed that its disk writes; -Infinity if it has not. A broker confirms by repeating its
   * health after a good probe, even while it still counts as sick.
   */
  confirmedMs(nodeId: NodeId): number {
    return this.#disks.get(nodeId)?.confirmedMs ?? Number.NEGATIVE_INFINITY;
  }

  /** Returns whether the health has changed. */
  set(nodeId: NodeId, health: DiskHealth, nowMs: number): boolean {
    const isChanged = health !== this.healthOf(nodeId);
    const isConfirmed = !isChanged || health === "healthy";
    this.#disks.set(nodeId, { health, confirmedMs: isConfirmed ? nowMs : Number.NEGATIVE_INFINITY });
    return isChanged;
  }
}
