import type { Timer } from "../../../../base/ports.ts";
import { leaderUnknown } from "../../../../base/refusals.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { CoordinatedGroup } from "./coordinated-group.ts";
import type { GroupAnswer, GroupRequest } from "./group-request.ts";
import { GROUP_PROTOCOL, isRemotingGroup } from "./members.ts";

const CHECK_MS = 1_000;
/** If two checks are further apart, this broker was blocked and could not receive heartbeats. */
const BLOCKED_MS = 5_000;
/** Limits the changes of the metadata with which one check takes groups over or ends their sessions. */
const GROUPS_PER_CHECK = 200;

/** Coordinates all Remoting groups while this broker is the controller. */
export class RemotingCoordinator {
  readonly #routing: Routing;
  readonly #groups = new Map<string, CoordinatedGroup>();
  /** The Remoting groups with members. */
  readonly #inUse = new Set<string>();
  readonly #unwatch: () => void;
  #timer: Timer | undefined;
  #checkedMs = 0;
  #isStopped = false;

  constructor(routing: Routing) {
    const { groups, coordinator } = routing;
    this.#routing = routing;
    coordinator.addProtocol(GROUP_PROTOCOL);
    this.#unwatch = groups.watchGroups((names) => {
      for (const name of names) {
        const group = groups.group(name);
        if (isRemotingGroup(group) && group.members.size > 0) this.#inUse.add(name);
        else this.#inUse.delete(name);
      }
      this.#arm();
    });
  }

  /** @throws QuireError LEADER_UNKNOWN unless this broker is the controller, and as `CoordinatedGroup.ask` */
  async ask(name: string, request: GroupRequest): Promise<GroupAnswer> {
    const { view } = this.#routing;
    if (view.controller !== view.self || this.#isStopped) throw leaderUnknown(view.self, "the cluster's metadata");
    const answer = this.#groupOf(name).ask(request);
    this.#arm();
    return await answer;
  }

  stop(): void {
    this.#isStopped = true;
    this.#unwatch();
    this.#timer?.cancel();
  }

  #groupOf(name: string): CoordinatedGroup {
    return this.#groups.getOrInsertComputed(name, () => new CoordinatedGroup(name, this.#routing));
  }

  /** A broker without Remoting groups runs no timer. */
  #arm(): void {
    const { clock } = this.#routing;
    if (this.#timer !== undefined || this.#isStopped || this.#inUse.size + this.#groups.size === 0) return;
    this.#checkedMs = clock.monotonicMs();
    this.#timer = clock.after(CHECK_MS, () => {
      this.#check();
      this.#timer = undefined;
      this.#arm();
    });
  }

  #check(): void {
    const { view, clock } = this.#routing;
    const isController = view.ready && view.controller === view.self;
    const wasAway = !isController || clock.monotonicMs() - this.#checkedMs > BLOCKED_MS;
    for (const [name, group] of this.#groups) {
      if (group.isIdle && (wasAway || !this.#inUse.has(name))) this.#groups.delete(name);
      else if (wasAway) group.restart();
    }
    let started = 0;
    for (const name of isController ? this.#inUse : []) {
      if (this.#groupOf(name).expire()) started += 1;
      if (started === GROUPS_PER_CHECK) break;
    }
  }
}
