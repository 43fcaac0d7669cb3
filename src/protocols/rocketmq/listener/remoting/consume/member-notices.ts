import { Debounce } from "../../../../../core/broker/groups/debounce.ts";
import type { GroupInfo } from "../../../../../core/cluster/group-info.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import { clientIdsOf } from "../../../service/groups/members.ts";
import { RequestCode } from "../command.ts";
import type { Peer } from "../edge.ts";

/** Each notice makes a client ask for the whole list, so members that join together cause one. */
const QUIET_MS = 30;
const WAIT_MS_MAX = 300;

interface Watched {
  /** The group after its last change. */
  group: GroupInfo | undefined;
  /** The group's name as each client writes it. */
  readonly peers: Map<Peer, string>;
}

/**
 * Tells this broker's clients to rebalance when the members of their group change. A released lock counts too, because
 * client 4.9 would otherwise try again only after 20 s.
 */
export class MemberNotices {
  readonly #routing: Routing;
  readonly #watched = new Map<string, Watched>();
  readonly #changed = new Set<string>();
  readonly #check: Debounce;
  #unwatch: (() => void) | undefined;

  constructor(routing: Routing) {
    this.#routing = routing;
    const due = (): void => this.#notify();
    this.#check = new Debounce({ clock: routing.clock, quietMs: QUIET_MS, waitMsMax: WAIT_MS_MAX, due });
  }

  add(name: string, peer: Peer, clientName: string): void {
    const { groups } = this.#routing;
    const watched = this.#watched.getOrInsertComputed(name, () => ({ group: groups.group(name), peers: new Map() }));
    watched.peers.set(peer, clientName);
    this.#unwatch ??= groups.watchGroups((names) => {
      for (const changed of names) this.#noteChange(changed);
    });
  }

  remove(name: string, peer: Peer): void {
    const peers = this.#watched.get(name)?.peers;
    peers?.delete(peer);
    if (peers?.size === 0) this.#watched.delete(name);
    if (this.#watched.size > 0) return;
    this.#unwatch?.();
    this.#unwatch = undefined;
  }

  /** A change counts even if the next one undoes it, because a client may have rebalanced between the two. */
  #noteChange(name: string): void {
    const watched = this.#watched.get(name);
    if (watched === undefined) return;
    const before = watched.group;
    watched.group = this.#routing.groups.group(name);
    if (!this.#changed.has(name) && !needsRebalance(before, watched.group)) return;
    this.#changed.add(name);
    this.#check.soon();
  }

  #notify(): void {
    this.#check.taken();
    for (const name of this.#changed) {
      for (const [peer, consumerGroup] of this.#watched.get(name)?.peers ?? [])
        peer.send(RequestCode.NOTIFY_CONSUMER_IDS_CHANGED, { consumerGroup });
    }
    this.#changed.clear();
  }
}

const needsRebalance = (before: GroupInfo | undefined, after: GroupInfo | undefined): boolean =>
  clientIdsOf(before).join("\n") !== clientIdsOf(after).join("\n") ||
  [...(before?.owners.keys() ?? [])].some((id) => after?.owners.has(id) !== true);
