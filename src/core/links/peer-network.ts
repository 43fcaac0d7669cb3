import { addressProblem } from "../../base/address.ts";
import type { DiskHealth } from "../../base/cluster/disk-health.ts";
import type { DiskRoom } from "../../base/cluster/disk-room.ts";
import type { LinkReport } from "../../base/cluster/link-health.ts";
import { QuireError } from "../../base/errors.ts";
import { type NodeId, nodeId } from "../../base/ids.ts";
import { limits } from "../../base/limits.ts";
import type { Clock, Logger, Random, Timer } from "../../base/ports.ts";
import { brokerRemoved } from "../../base/refusals.ts";
import type { Dial } from "../../wire/transport.ts";
import type { Leadership } from "../cluster/view.ts";
import type { Peers, ReplicaEnvelope } from "../replica/replica-ports.ts";
import { checkClaim } from "./check-claim.ts";
import { type IncomingCall, IncomingStream, type IncomingStreamOwner, type PeerStatus } from "./incoming-stream.ts";
import { LeadershipList } from "./leadership-list.ts";
import { checkHello } from "./outgoing-stream.ts";
import { PeerLink, type PeerNetworkEvents } from "./peer-link.ts";
import { type Hello, PROTOCOL_VERSION } from "./peer-message-codec.ts";
import type { StreamKind } from "./peer-service.ts";
import { checkPeerTiming, type PeerTiming } from "./peer-timing.ts";

export interface PeerNetworkOptions {
  readonly self: Pick<Hello, "clusterId" | "incarnation" | "peerAddress" | "featureLevel"> & {
    readonly nodeId: NodeId;
  };
  readonly events: PeerNetworkEvents;
  readonly admission: Admission;
  readonly greetings?: Greetings;
  readonly dial: Dial;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly timing: PeerTiming;
}

/** Decides about brokers of this cluster that are not among the peers. */
export interface Admission {
  /** Whether the broker with this disk was removed from the cluster. */
  isRemoved(incarnation: string): boolean;
  /** Whether an unknown broker gets a provisional link, because this broker's metadata may be too old to contain it. */
  admitsUnknown(incarnation: string): boolean;
}

/** The exchange of stamps, which reveals a disk that went back in time (`core/rollback`). */
export interface Greetings {
  greeting(): string;
  announcement(): string;
  /** Returns why the link must wait, or undefined. */
  examine(from: { readonly nodeId: NodeId; readonly incarnation: string }, greeting: string): QuireError | undefined;
  /** Called instead of `examine` for a broker of this cluster that gets no link, because it is unknown. */
  examineStranger(from: { readonly nodeId: NodeId; readonly incarnation: string }, greeting: string): void;
}

export interface Peer {
  readonly nodeId: NodeId;
  /** The possible addresses of the peer (`host:port`), the most likely first. */
  readonly addresses: readonly string[];
}

/** The maximum size of `#loggedRefusals`. When it is reached, the set is cleared, so refusals may be logged again. */
const LOGGED_REFUSALS_MAX = 1_000;

/**
 * The links to all other brokers of the cluster. Sending never blocks and may lose messages. The messages of one stream
 * keep their order (`bulk`: appends with entries, snapshots; `control`: all others), but later ones may overtake
 * an append with a large entry. Messages may arrive shortly before `onPeerUp` and shortly after `onPeerDown`.
 */
export class PeerNetwork implements Peers, IncomingStreamOwner {
  readonly #options: PeerNetworkOptions;
  readonly #timing: PeerTiming;
  readonly #links = new Map<NodeId, PeerLink>();
  /**
   * The links to brokers that have connected to this broker, but are not among the peers yet. A new broker knows only
   * the founders, and a broker that was down knows only the brokers of that time. If all of them were replaced, the
   * metadata can arrive only through such a link. A link is dropped after some downtime, unless the metadata names its
   * broker by then.
   */
  readonly #provisional = new Map<NodeId, { readonly incarnation: string; seenMs: number }>();
  readonly #linkOf = new Map<IncomingStream, PeerLink>();
  /** Incoming streams whose Hello has not arrived. */
  readonly #handshakes = new Set<IncomingStream>();
  readonly #ownLeaderships = new LeadershipList();
  #diskRoom: DiskRoom = "enough";
  #diskHealth: DiskHealth = "healthy";
  #linkReport: LinkReport | undefined;
  readonly #loggedRefusals = new Set<string>();
  readonly #ticker: Timer;
  #tickedMs: number;
  #stopped = false;

  constructor(options: PeerNetworkOptions) {
    this.#options = options;
    this.#timing = options.timing;
    checkPeerTiming(this.#timing);
    this.#tickedMs = options.clock.monotonicMs();
    this.#ticker = options.clock.every(this.#timing.heartbeatMs, () => this.#tick());
  }

  /**
   * Adds, changes and removes links, so that each broker in `peers` except this one has a link. Keeps provisional
   * links.
   */
  setPeers(peers: readonly Peer[]): void {
    if (this.#stopped) return;
    const others = new Map(
      peers.filter((peer) => peer.nodeId !== this.#options.self.nodeId).map((peer) => [peer.nodeId, peer.addresses]),
    );
    for (const link of this.#links.values()) {
      const provisional = this.#provisional.get(link.nodeId);
      if (
        !others.has(link.nodeId) &&
        (provisional === undefined || this.#options.admission.isRemoved(provisional.incarnation))
      )
        this.#remove(link);
    }
    for (const [node, addresses] of others) {
      this.#provisional.delete(node);
      const known = this.#links.get(node);
      if (known !== undefined) {
        known.setAddresses(addresses);
        continue;
      }
      const link = this.#link(node, addresses);
      this.#links.set(node, link);
      link.start();
    }
  }

  send(to: NodeId, envelope: ReplicaEnvelope): boolean {
    return this.#links.get(to)?.send(envelope) ?? false;
  }

  sendNote(to: NodeId, note: string): boolean {
    return this.#links.get(to)?.sendNote(note) ?? false;
  }

  trackTransit(to: NodeId, withLarge = false): (() => boolean) | undefined {
    return this.#links.get(to)?.trackTransit(withLarge);
  }

  queuedBytes(to: NodeId): number {
    const link = this.#links.get(to);
    return link?.isUp === true ? link.queuedBytes : Number.POSITIVE_INFINITY;
  }

  /** The size of the messages with entries or snapshots that are queued for all other brokers. */
  get allQueuedBytes(): number {
    let bytes = 0;
    for (const link of this.#links.values()) bytes += link.queuedBytes + link.queuedLargeBytes;
    return bytes;
  }

  takesRecords(to: NodeId): boolean {
    return this.diskRoomOf(to) !== "none";
  }

  /** Whether another broker's disk has room for records; `enough` while that broker is not connected. */
  diskRoomOf(node: NodeId): DiskRoom {
    return this.#links.get(node)?.diskRoom ?? "enough";
  }

  /** Returns the peers that accept the connections of this broker, but do not connect to it. */
  oneWayPeers(): NodeId[] {
    return [...this.#links.values()].filter(({ isOneWay }) => isOneWay).map(({ nodeId }) => nodeId);
  }

  get peers(): Iterable<NodeId> {
    return this.#links.keys();
  }

  isUp(node: NodeId): boolean {
    return this.#links.get(node)?.isUp ?? false;
  }

  /** Sends changes in this broker's leaderships to all peers. A peer that connects later receives all leaderships. */
  announceLeaderships(changes: readonly Leadership[]): void {
    this.#ownLeaderships.apply(changes);
    for (const link of this.#links.values()) link.announce(changes);
  }

  /**
   * Reports to all peers whether this broker's disk has room for records. A peer that connects later also receives the
   * report.
   */
  announceDiskRoom(room: DiskRoom): void {
    this.#diskRoom = room;
    for (const link of this.#links.values()) link.announceDisk();
  }

  /** Like `announceDiskRoom`, for the health of this broker's disk. */
  announceDiskHealth(health: DiskHealth): void {
    this.#diskHealth = health;
    for (const link of this.#links.values()) link.announceDisk();
  }

  /** Like `announceDiskRoom`, for this broker's links. */
  announceLinks(report: LinkReport): void {
    this.#linkReport = report;
    for (const link of this.#links.values()) link.announceLinks();
  }

  /** Sends the newest stamp of this broker's disk to all peers. */
  announceStamp(): void {
    const greeting = this.#options.greetings?.announcement();
    if (greeting !== undefined) for (const link of this.#links.values()) link.announceStamp(greeting);
  }

  /** Sends the time of this broker's clock to all peers. A peer also receives the time when it connects. */
  announceClock(): void {
    for (const link of this.#links.values()) link.announceClock();
  }

  accept(kind: StreamKind, call: IncomingCall): void {
    const stream = new IncomingStream(kind, call, this, this.#options.clock, this.#timing.handshakeMs);
    this.#handshakes.add(stream);
    if (this.#stopped) stream.refuse(new QuireError("SHUTTING_DOWN", "this broker is stopping"));
  }

  /** Closes all links. `onPeerDown` is called for each peer that was up. */
  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#ticker.cancel();
    for (const link of this.#links.values()) link.stop();
    this.#links.clear();
    for (const stream of this.#handshakes) stream.refuse(new QuireError("SHUTTING_DOWN", "this broker is stopping"));
  }

  onHello(stream: IncomingStream, hello: Hello): Hello {
    this.#handshakes.delete(stream);
    const { self, admission, greetings } = this.#options;
    let link = this.#links.get(nodeId(hello.nodeId));
    const answer = { protocolVersion: PROTOCOL_VERSION, ...self, toNodeId: hello.nodeId };
    try {
      checkClaim({ claimed: hello.nodeId, certified: stream.certifiedNodeIds });
      checkHello(hello, link?.nodeId ?? hello.nodeId, self.clusterId);
      // This check comes first, because a broker that returns after a long time may find other brokers at the addresses
      // that it knows.
      if (admission.isRemoved(hello.incarnation)) throw brokerRemoved(hello.nodeId);
      if (hello.toNodeId !== self.nodeId) {
        throw new QuireError(
          "CLUSTER_MISMATCH",
          `broker ${self.nodeId} is at this address, not broker ${hello.toNodeId}; check the address`,
          {
            details: { ours: self.nodeId, expected: hello.toNodeId },
          },
        );
      }
      link ??= this.#provisionalLink(hello);
      if (link === undefined) {
        greetings?.examineStranger(
          { nodeId: nodeId(hello.nodeId), incarnation: hello.incarnation },
          hello.greeting ?? "",
        );
        throw new QuireError(
          "NOT_READY",
          `broker ${self.nodeId} does not know yet that broker ${hello.nodeId} belongs to this cluster`,
        );
      }
    } catch (thrown) {
      if (thrown instanceof QuireError && thrown.reason !== "NOT_READY" && thrown.reason !== "BROKER_REMOVED")
        this.#reportRefusal(hello, thrown);
      throw thrown;
    }
    const conflict = this.#examine(link, hello, hello.greeting ?? "");
    if (conflict !== undefined) throw conflict;
    this.#linkOf.set(stream, link);
    link.attach(stream);
    return answer;
  }

  onMessage(stream: IncomingStream, envelopes: readonly ReplicaEnvelope[], status: PeerStatus): void {
    const link = this.#linkOf.get(stream);
    if (link === undefined) return;
    const { hello } = stream;
    const conflict = hello && status.greeting !== undefined ? this.#examine(link, hello, status.greeting) : undefined;
    if (conflict === undefined) link.received(envelopes, status);
    else stream.refuse(conflict);
  }

  #examine(link: PeerLink, { incarnation }: Hello, greeting: string): QuireError | undefined {
    const conflict = this.#options.greetings?.examine({ nodeId: link.nodeId, incarnation }, greeting);
    if (conflict !== undefined) link.reportConflict(conflict);
    return conflict;
  }

  onMalformed(stream: IncomingStream, thrown: unknown): void {
    const why = thrown instanceof Error ? thrown.message : String(thrown);
    this.#reportRefusal(stream.hello, new QuireError("INVALID_FIELD", why));
  }

  onClosed(stream: IncomingStream): void {
    this.#handshakes.delete(stream);
    const link = this.#linkOf.get(stream);
    this.#linkOf.delete(stream);
    link?.detach(stream);
  }

  /**
   * A broker gets the id of the cluster only as a founder or through a committed registration, so the sender of this
   * Hello is a member, or was one.
   */
  #provisionalLink({ nodeId: id, incarnation, peerAddress }: Hello): PeerLink | undefined {
    const { self, admission, clock } = this.#options;
    const isValid =
      id >= 1 &&
      id <= limits.nodeIdMax &&
      id !== self.nodeId &&
      addressProblem(peerAddress, { portMin: 1 }) === undefined;
    if (!isValid || this.#provisional.size >= limits.brokersPerCluster) return undefined;
    if (!admission.admitsUnknown(incarnation)) return undefined;
    const link = this.#link(nodeId(id), [peerAddress]);
    this.#links.set(link.nodeId, link);
    this.#provisional.set(link.nodeId, { incarnation, seenMs: clock.monotonicMs() });
    return link;
  }

  #remove(link: PeerLink): void {
    this.#links.delete(link.nodeId);
    this.#provisional.delete(link.nodeId);
    link.stop();
  }

  #link(node: NodeId, addresses: readonly string[]): PeerLink {
    const { self, greetings, events, dial, clock, random, logger } = this.#options;
    return new PeerLink({
      nodeId: node,
      addresses,
      hello: { protocolVersion: PROTOCOL_VERSION, ...self, toNodeId: node },
      greeting: greetings && (() => greetings.greeting()),
      events,
      leaderships: () => this.#ownLeaderships.all(),
      disk: () => ({ diskRoom: this.#diskRoom, diskHealth: this.#diskHealth }),
      links: () => this.#linkReport,
      dial,
      clock,
      random,
      logger,
      timing: this.#timing,
    });
  }

  /** Logs a refusal once for each broker and reason, not at every retry. */
  #reportRefusal(hello: Hello | undefined, error: QuireError): void {
    const key = `${hello?.nodeId} ${hello?.clusterId} ${error.reason}`;
    if (this.#loggedRefusals.has(key)) return;
    if (this.#loggedRefusals.size >= LOGGED_REFUSALS_MAX) this.#loggedRefusals.clear();
    this.#loggedRefusals.add(key);
    this.#options.logger.warn(
      { peer: hello?.nodeId, reason: error.reason, why: error.message },
      "refused an invalid stream on the port for brokers",
    );
  }

  #tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const pausedMs = nowMs - this.#tickedMs;
    const lateMs = pausedMs - this.#timing.heartbeatMs;
    this.#tickedMs = nowMs;
    for (const link of this.#links.values()) {
      if (pausedMs > this.#timing.silentMs / 2) link.restartTimeouts(nowMs);
      else if (lateMs > this.#timing.heartbeatMs / 2) link.excuse(lateMs, nowMs);
      link.tick(nowMs);
      const provisional = this.#provisional.get(link.nodeId);
      if (provisional === undefined) continue;
      if (link.isUp) provisional.seenMs = nowMs;
      else if (nowMs - provisional.seenMs > this.#timing.cutMs) this.#remove(link);
    }
  }
}
