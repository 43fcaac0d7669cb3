import type { QuireError } from "../../src/base/errors.ts";
import { fromGrpcError } from "../../src/wire/status.ts";
import type { Message } from "../support/stubs.ts";
import { Stubs } from "../support/stubs.ts";

export interface OwnedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly generation: number;
}

export interface RawMemberOptions {
  readonly addresses: readonly string[];
  readonly group: string;
  readonly id: string;
  readonly sessionTimeoutMs?: number;
  readonly topics?: readonly string[];
  /** Returns a shared client for a broker. Default: each member has its own clients. */
  readonly stubsAt?: (address: string) => Stubs;
}

const nameOf = ({ topic, partition }: OwnedPartition): string => `${topic}/${partition}`;

/**
 * A member of a consumer group that uses only the gRPC protocol. It sends heartbeats, releases the partitions that it
 * no longer owns, and joins again at the coordinator that an error names.
 */
export class RawMember {
  readonly id: string;
  readonly #options: RawMemberOptions;
  readonly #own = new Map<string, Stubs>();
  #call: Message;
  #heartbeat: NodeJS.Timeout | undefined;
  #attempts = 0;
  #stopped = false;
  owned = new Map<string, OwnedPartition>();
  /** The time of its last change of partitions, by `performance.now()`, and the number of changes. */
  changedMs = 0;
  changes = 0;
  entries = 0;
  coordinator = 0;
  readonly ends: string[] = [];

  constructor(options: RawMemberOptions) {
    this.id = options.id;
    this.#options = options;
    this.#open(options.addresses[0] ?? "");
  }

  /** Leaves the group. Resolves when the coordinator has ended the stream. */
  async leave(): Promise<void> {
    this.#stopped = true;
    const call = this.#call;
    call.write({ leave: {} });
    await new Promise<void>((resolve) => call.on("close", resolve).on("status", resolve));
    this.#end();
  }

  /** Simulates a death: breaks the connection without leaving the group. */
  vanish(): void {
    this.#stopped = true;
    this.#call.cancel();
    this.#end();
  }

  #end(): void {
    clearInterval(this.#heartbeat);
    for (const stubs of this.#own.values()) stubs.close();
  }

  #stubsAt(address: string): Stubs {
    const { stubsAt } = this.#options;
    if (stubsAt !== undefined) return stubsAt(address);
    return this.#own.getOrInsertComputed(address, () => new Stubs(address));
  }

  #open(address: string): void {
    const { group, sessionTimeoutMs = 10_000, topics = ["orders"] } = this.#options;
    const stream = this.#stubsAt(address).open("GroupService.Join");
    const { call } = stream;
    this.#call = call;
    call.on("data", (message: Message) => this.#received(call, message));
    call.on("error", (error: Error) => this.#disconnected(call, error));
    call.on("end", () => this.#disconnected(call, undefined));
    call.write({ enter: { group, memberId: this.id, topics, sessionTimeoutMs, holding: [...this.owned.values()] } });
    stream.received.length = 0;
  }

  #received(call: Message, message: Message): void {
    if (call !== this.#call || this.#stopped) return;
    if (message.step === "entered") {
      this.entries += 1;
      this.coordinator = message.entered.coordinatorNodeId;
      clearInterval(this.#heartbeat);
      this.#heartbeat = setInterval(() => call.write({ heartbeat: {} }), message.entered.heartbeatIntervalMs);
    }
    if (message.step !== "assignment") return;
    const { version, partitions } = message.assignment as { version: number; partitions: readonly OwnedPartition[] };
    const next = new Map(partitions.map((place) => [nameOf(place), place]));
    const isSame =
      next.size === this.owned.size &&
      [...next].every(([name, { generation }]) => this.owned.get(name)?.generation === generation);
    if (!isSame) {
      this.changedMs = performance.now();
      this.changes += 1;
    }
    this.owned = next;
    call.write({ holding: { version, partitions } });
  }

  #disconnected(call: Message, error: Error | undefined): void {
    if (call !== this.#call || this.#stopped) return;
    clearInterval(this.#heartbeat);
    this.#call = undefined;
    const refused: QuireError | undefined = error === undefined ? undefined : fromGrpcError(error as never);
    this.ends.push(refused?.reason ?? error?.message ?? "ok");
    if (refused?.reason === "MEMBER_FENCED") this.owned = new Map();
    const { addresses } = this.#options;
    const coordinator = refused?.details["coordinatorAddress"];
    this.#attempts += 1;
    const address =
      coordinator === undefined ? (addresses[this.#attempts % addresses.length] ?? "") : String(coordinator);
    setTimeout(() => !this.#stopped && this.#open(address), coordinator === undefined ? 50 : 0);
  }
}

/** Returns the total number of partitions that the members own. */
export const ownedPartitions = (members: readonly RawMember[]): number =>
  members.reduce((sum, member) => sum + member.owned.size, 0);
/** Returns the number of partitions of each member, in ascending order. */
export const shares = (members: readonly RawMember[]): number[] =>
  members.map((member) => member.owned.size).sort((a, b) => a - b);
