import { sumOf } from "../../../../../base/algorithms/sum-of.ts";
import type { Refusal } from "../kafka-groups-port.ts";
import type { MemberName, MemberProfile, Opaque, Protocol } from "./classic-port.ts";

/** Identifies a request that waits for its answer. */
export type Ticket = number;

export interface Member {
  /** Replaced only by `Roster.put`. */
  readonly profile: MemberProfile;
  readonly assignment: Opaque;
  /** The end of the session. A member does not expire while one of its requests waits, unless it `isNew`. */
  expiresMs: number;
  /** Whether the member has not been part of a generation yet. */
  isNew: boolean;
  /** Whether the member has not asked for its assignment in this generation yet. */
  owesSync: boolean;
  joining: Ticket | undefined;
  syncing: Ticket | undefined;
}

const MEMBER_BYTES = 256;

export const profileBytes = ({ memberId, instanceId, clientId, protocols }: MemberProfile): number =>
  MEMBER_BYTES +
  memberId.length +
  (instanceId?.length ?? 0) +
  clientId.length +
  sumOf(protocols, ({ name, metadata }) => 32 + name.length + metadata.length);

/** The members of a classic group, in the order in which they have joined. */
export class Roster {
  readonly #members = new Map<string, Member>();
  /** Member ids by instance id. */
  readonly #instances = new Map<string, string>();
  #bytes = 0;
  /** The ids that were given out with MEMBER_ID_REQUIRED and not used yet, and the times at which they expire. */
  readonly expected = new Map<string, number>();

  get size(): number {
    return this.#members.size;
  }

  get bytes(): number {
    return this.#bytes + this.expected.size * MEMBER_BYTES;
  }

  all(): Member[] {
    return [...this.#members.values()];
  }

  get(memberId: string): Member | undefined {
    return this.#members.get(memberId);
  }

  ofInstance(instanceId: string | null): Member | undefined {
    const memberId = instanceId === null ? undefined : this.#instances.get(instanceId);
    return memberId === undefined ? undefined : this.#members.get(memberId);
  }

  /**
   * Returns the sender of a request. Of two processes with the same instance id, the one that has joined earlier is
   * fenced.
   */
  identify({ memberId, instanceId }: MemberName): Member | Refusal {
    const member = instanceId === null ? this.#members.get(memberId) : this.ofInstance(instanceId);
    if (member === undefined) return { refusal: "UNKNOWN_MEMBER_ID" };
    return member.profile.memberId === memberId ? member : { refusal: "FENCED_INSTANCE_ID" };
  }

  /** Adds a member, or replaces the one with the same id. */
  put(member: Member): Member {
    const { memberId, instanceId } = member.profile;
    this.#bytes += bytesOf(member) - bytesOf(this.#members.get(memberId));
    this.#members.set(memberId, member);
    if (instanceId !== null) this.#instances.set(instanceId, memberId);
    return member;
  }

  delete({ profile: { memberId, instanceId } }: Member): void {
    this.#bytes -= bytesOf(this.#members.get(memberId));
    this.#members.delete(memberId);
    if (instanceId !== null) this.#instances.delete(instanceId);
  }

  /** Returns those of the protocols that every member supports. */
  common(protocols: readonly Protocol[]): string[] {
    const members = this.all();
    return protocols
      .map(({ name }) => name)
      .filter((name) => members.every(({ profile }) => metadataFor(profile, name) !== undefined));
  }

  /** Each member votes for its favourite among the common protocols. The oldest member's preference breaks a tie. */
  chooseProtocol(): string {
    const members = this.all();
    const votes = new Map(this.common(members[0]?.profile.protocols ?? []).map((name) => [name, 0]));
    for (const { profile } of members) {
      const favourite = profile.protocols.find(({ name }) => votes.has(name))?.name;
      if (favourite !== undefined) votes.set(favourite, (votes.get(favourite) ?? 0) + 1);
    }
    return [...votes].sort(([, a], [, b]) => b - a)[0]?.[0] ?? "";
  }

  /** The longest time that any member asks for. */
  rebalanceTimeoutMs(): number {
    return Math.max(0, ...this.all().map(({ profile }) => profile.rebalanceTimeoutMs));
  }
}

const bytesOf = (member: Member | undefined): number =>
  member === undefined ? 0 : profileBytes(member.profile) + member.assignment.length;

export const metadataFor = ({ protocols }: MemberProfile, protocol: string): Opaque | undefined =>
  protocols.find(({ name }) => name === protocol)?.metadata;

export const areSameProtocols = (a: readonly Protocol[], b: readonly Protocol[]): boolean =>
  a.length === b.length && a.every(({ name, metadata }, at) => name === b[at]?.name && metadata === b[at].metadata);
