import type { NodeId } from "../../../../../base/ids.ts";
import { notConnected } from "../../../../../base/refusals.ts";
import { Dialer, type GuestLink } from "../relay/dialer.ts";
import type { Claim, ClaimAnswer } from "../relay/notes.ts";
import { notReady, within } from "../retries.ts";
import type { TemporaryParts } from "../temporary-parts.ts";
import { NameGrants } from "./name-grants.ts";
import { NameLeases } from "./name-leases.ts";

/** Connects this broker's leases with the controller, and its grants with the holders. */
export class ChosenNames {
  readonly grants: NameGrants;
  readonly leases: NameLeases;
  readonly #parts: TemporaryParts;
  readonly #dialers = new Map<NodeId, Dialer>();

  constructor(parts: TemporaryParts, lost: (key: string) => void) {
    this.#parts = parts;
    this.leases = new NameLeases(parts, { send: (claim) => this.#send(claim), lost });
    this.grants = new NameGrants(parts, async (broker, term) =>
      broker === parts.routing.view.self
        ? this.leases.report(term)
        : this.#linkTo(broker).ask({ kind: "collect", term }),
    );
  }

  close(): void {
    for (const dialer of this.#dialers.values()) dialer.close();
  }

  /** Gives up on a controller in time to renew the lease at its successor. */
  async #send(claim: Claim): Promise<ClaimAnswer | null> {
    const { routing, leaseMs } = this.#parts;
    const { controller, self } = routing.view;
    if (controller === undefined) throw notReady("the cluster has no controller");
    const answer =
      controller === self ? this.grants.answer(claim) : this.#linkTo(controller).ask({ kind: "claim", ...claim });
    return (await within(routing.clock, leaseMs / 3, answer)) ?? null;
  }

  #linkTo(nodeId: NodeId): GuestLink {
    const dialer = this.#dialers.getOrInsertComputed(
      nodeId,
      () => new Dialer(this.#parts.routing, { nodeId, lane: "names" }),
    );
    const link = dialer.connect();
    if (link === undefined) throw notConnected(nodeId);
    return link;
  }
}
