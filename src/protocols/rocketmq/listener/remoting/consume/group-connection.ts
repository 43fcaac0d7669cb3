import type { CallContext } from "../../../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../../../base/errors.ts";
import { groupLimits } from "../../../service/groups/group-limits.ts";
import type { Client, Heartbeat, Leave } from "../../../service/groups/group-request.ts";
import { type Consumer, memberIdOf } from "../../../service/groups/members.ts";
import { userOf } from "../../../service/live-producers.ts";
import type { Peer, RemotingEdge } from "../edge.ts";
import { askCoordinator } from "./ask-coordinator.ts";
import { OffsetWriter } from "./offset-writer.ts";

/** What one connection has done in a group. */
interface GroupUse {
  /** From the latest heartbeat. */
  member?: { readonly memberId: string; readonly consumer: Consumer } | undefined;
  hasLocked?: true;
  /** The end of the latest heartbeat or departure. They reach the coordinator in the order of their arrival. */
  settled?: Promise<unknown>;
}

const slot = (): { connection?: GroupConnection } => ({});

export function groupConnectionOf(edge: RemotingEdge, peer: Peer): GroupConnection {
  const state = peer.state(slot);
  state.connection ??= new GroupConnection(edge, peer);
  return state.connection;
}

/** The consumers of one connection. A client uses one id for all its groups. */
export class GroupConnection {
  readonly offsets: OffsetWriter;
  readonly #edge: RemotingEdge;
  readonly #peer: Peer;
  readonly #id: string;
  readonly #uses = new Map<string, GroupUse>();
  #client: Client | undefined;

  constructor(edge: RemotingEdge, peer: Peer) {
    const { view, clock } = edge.routing;
    this.#edge = edge;
    this.#peer = peer;
    this.#id = `${view.self} ${peer.address} ${clock.wallMs()}`;
    this.offsets = new OffsetWriter(edge, {
      memberId: () => this.#client?.memberId,
      isOrderly: (group) => this.#uses.get(group)?.hasLocked === true,
    });
    peer.onClose((isByClient) => this.#closed(isByClient));
  }

  /** Undefined until a request names the client. Those about offsets never do. */
  get client(): Client | undefined {
    return this.#client;
  }

  identify(call: CallContext, clientId: string): Client {
    this.#client = { memberId: memberIdOf(userOf(call), clientId), clientId };
    this.#peer.clientId = clientId;
    this.offsets.resume();
    return this.#client;
  }

  consumerIn(group: string): Consumer | undefined {
    return this.#uses.get(group)?.member?.consumer;
  }

  /** Sends the client a notice after each change of the group. @throws QuireError QUOTA_EXCEEDED */
  watch(group: string, clientName: string): void {
    this.#useOf(group);
    this.#edge.memberNotices.add(group, this.#peer, clientName);
  }

  noteLock(group: string): void {
    this.#useOf(group).hasLocked = true;
  }

  async heartbeat(group: string, consumer: Consumer, heartbeat: Omit<Heartbeat, "type" | "connection">): Promise<void> {
    const use = this.#useOf(group);
    use.member = { memberId: heartbeat.memberId, consumer };
    try {
      await this.#askInOrder(group, use, { type: "heartbeat", connection: this.#id, ...heartbeat });
    } catch (thrown) {
      if (toRefusal(thrown).retry === "never") use.member = undefined;
      throw thrown;
    }
  }

  /** Writes the connection's offsets first, so that the next consumer of each queue continues after them. */
  async leave(group: string, leave: Omit<Leave, "type">): Promise<void> {
    const use = this.#useOf(group);
    use.member = undefined;
    this.#edge.memberNotices.remove(group, this.#peer);
    const left = this.#askInOrder(group, use, { type: "leave", ...leave }, this.offsets.flush(group));
    const { settled } = use;
    await left.finally(() => {
      if (use.settled !== settled) return;
      this.#uses.delete(group);
      this.#edge.memberNotices.remove(group, this.#peer);
    });
  }

  #askInOrder(group: string, use: GroupUse, request: Heartbeat | Leave, first?: Promise<void>): Promise<unknown> {
    const asked = Promise.all([use.settled, first]).then(() => askCoordinator(this.#edge.routing, group, request));
    use.settled = asked.catch(toRefusal);
    return asked;
  }

  #useOf(group: string): GroupUse {
    const use = this.#uses.get(group) ?? {};
    const limit = groupLimits.groupsPerConnection;
    if (!this.#uses.has(group) && this.#uses.size >= limit)
      throw new QuireError("QUOTA_EXCEEDED", `this client has ${limit} consumer groups, which is the limit`, {
        details: { limit },
      });
    this.#uses.set(group, use);
    return use;
  }

  /** A client whose broker stops comes back through another one, and its group need not rebalance. */
  #closed(isByClient: boolean): void {
    void this.offsets.flush();
    for (const [group, { member }] of this.#uses) {
      this.#edge.memberNotices.remove(group, this.#peer);
      // After a failure, the member's session ends by itself.
      if (isByClient && member !== undefined)
        void this.leave(group, { memberId: member.memberId, connection: this.#id }).catch(toRefusal);
    }
  }
}
