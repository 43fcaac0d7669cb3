import { type MemberHostPorts, startLocalMemberHost } from "../../../src/client/consume/local-member-host.ts";
import type { MemberEvent, MemberHostMessage, StartMemberHost } from "../../../src/client/consume/member-messages.ts";
import type { SimProcess } from "../../../src/testing/kernel/sim-process.ts";

interface LiveMember {
  readonly group: string;
  /** By `topic/partition`, the generation in which the member owns it. */
  owned: ReadonlyMap<string, number>;
}

/**
 * The partitions that live members own according to their consumers. It reads the messages between the consumers and
 * their member hosts.
 */
export class OwnedPartitions {
  readonly #members = new Map<string, LiveMember>();
  readonly #note: (event: string) => void;

  /** `note` gets a description of each message. */
  constructor(note: (event: string) => void) {
    this.#note = note;
  }

  /** Returns the generation in which a member owns a partition; undefined if it does not own it. */
  generationOf(memberId: string, partition: string): number | undefined {
    return this.#members.get(memberId)?.owned.get(partition);
  }

  /** Returns the live members of a group. */
  membersOf(group: string): string[] {
    return [...this.#members].flatMap(([memberId, member]) => (member.group === group ? [memberId] : []));
  }

  /** Returns the client's local member host, observed. */
  observeHost(ports: MemberHostPorts, process: SimProcess): StartMemberHost {
    const start = startLocalMemberHost(ports);
    return (onEvent, onFailure) => {
      const memberIds = new Map<number, string>();
      const host = start((event) => {
        if (event.type !== "disconnected" && "id" in event) this.#note(`${process.name} gets ${describeEvent(event)}`);
        if (event.type === "ended") this.#members.delete(memberIds.get(event.id) ?? "");
        onEvent(event);
      }, onFailure);
      const removeMembers = (): void => {
        for (const memberId of memberIds.values()) this.#members.delete(memberId);
        memberIds.clear();
      };
      process.onDeath(removeMembers);
      return {
        post: (message) => {
          if (process.isAlive) this.#posted(message, memberIds);
          host.post(message);
        },
        close: () => {
          removeMembers();
          host.close();
        },
      };
    };
  }

  #posted(message: MemberHostMessage, memberIds: Map<number, string>): void {
    if (message.type === "join") {
      const { memberId, group, instanceId } = message.plan;
      this.#note(`${memberId} joins ${group}${instanceId === "" ? "" : ` as instance ${instanceId}`}`);
      memberIds.set(message.id, memberId);
      this.#members.set(memberId, { group, owned: new Map() });
    }
    if (message.type !== "owned" && message.type !== "leave") return;
    const memberId = memberIds.get(message.id) ?? "";
    this.#note(message.type === "leave" ? `${memberId} leaves` : `${memberId} owns ${describePartitions(message)}`);
    const member = this.#members.get(memberId);
    if (member === undefined) return;
    if (message.type === "leave") this.#members.delete(memberId);
    else
      member.owned = new Map(
        message.partitions.map(({ topic, partition, generation }) => [`${topic}/${partition}`, generation]),
      );
  }
}

type WithPartitions =
  Extract<MemberHostMessage, { readonly type: "owned" }> | Extract<MemberEvent, { readonly type: "assignment" }>;

const describePartitions = ({ stream, version, partitions }: WithPartitions): string =>
  `${partitions.map(({ topic, partition, generation }) => `${topic}/${partition} in generation ${generation}`).join(", ") || "nothing"} (version ${stream}.${version})`;

const describeEvent = (event: MemberEvent): string =>
  event.type === "assignment" ? `the assignment ${describePartitions(event)}` : `the event "${event.type}"`;
