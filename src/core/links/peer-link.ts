/**
 * The link to one peer consists of four streams: this broker dials a bulk and a control stream, and so does the peer.
 *
 * The link is **up** while all four streams are open and the peer has the same incarnation on all of them. It goes down
 * with the reason `closed` when one of the streams closes or is replaced by a newer one. It goes down with the reason
 * `silent` when no message has arrived for `silentMs`. The streams then stay open, and the next message brings the link
 * up again. After `cutMs` without a message, the streams are closed.
 */

import { addressProblem } from "../../base/address.ts";
import type { DiskHealth } from "../../base/cluster/disk-health.ts";
import type { DiskRoom } from "../../base/cluster/disk-room.ts";
import type { LinkReport } from "../../base/cluster/link-health.ts";
import { QuireError } from "../../base/errors.ts";
import { FIRST_FEATURE_LEVEL } from "../../base/feature-level.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Clock, Logger, Random } from "../../base/ports.ts";
import type { Dial } from "../../wire/transport.ts";
import type { Leadership } from "../cluster/view.ts";
import type { PeerEvents, ReplicaEnvelope } from "../replica/replica-ports.ts";
import type { IncomingStream, PeerStatus } from "./incoming-stream.ts";
import { LeadershipList } from "./leadership-list.ts";
import { PeerAddresses } from "./peer-addresses.ts";
import { PeerDialer } from "./peer-dialer.ts";
import type { Hello, LeadershipsMessage } from "./peer-message-codec.ts";
import type { StreamKind } from "./peer-service.ts";
import type { PeerTiming } from "./peer-timing.ts";

export interface PeerNetworkEvents extends PeerEvents {
  /**
   * Called after each `onPeerUp`, and when a peer begins or stops leading replica sets. If `full` is true,
   * `leaderships` replaces all earlier reports of the peer. Otherwise, it updates them.
   */
  onLeaderships(from: NodeId, incarnation: string, leaderships: readonly Leadership[], full: boolean): void;
  /**
   * Called with the time of a peer's clock, in milliseconds since 1970. A peer sends the time when its control stream
   * opens, then regularly. The first call can come before `onPeerUp`.
   */
  onClock(from: NodeId, wallMs: number): void;
  /** Called when a peer reports the health of its disk, and with `healthy` when its control stream closes. */
  onDiskHealth?(from: NodeId, health: DiskHealth): void;
  /** Called when a peer reports its links, and with undefined when its control stream closes. */
  onLinks?(from: NodeId, report: LinkReport | undefined): void;
  /** Called with a request or an answer of `LinkCalls`. */
  onNote(from: NodeId, note: string): void;
  /** Called each time a peer refuses a stream because this broker was removed from the cluster. */
  onRemoved(): void;
  /**
   * Called each time the broker at this address refuses a stream because it belongs to another cluster, or is another
   * broker.
   */
  onMismatch?(address: string): void;
  /** Called each time a dial gets no answer, or a stream breaks. */
  onUnreachable?(peer: NodeId): void;
}

export interface PeerLinkOptions {
  readonly nodeId: NodeId;
  /** The possible addresses of the peer, the most likely first. */
  readonly addresses: readonly string[];
  readonly hello: Hello;
  /** Returns the greeting for the Hello of a new stream. */
  readonly greeting?: (() => string) | undefined;
  readonly events: PeerNetworkEvents;
  /** Returns the replica sets that this broker leads. */
  readonly leaderships: () => readonly Leadership[];
  /** Returns the state of this broker's disk. */
  readonly disk: () => { readonly diskRoom: DiskRoom; readonly diskHealth: DiskHealth };
  /** Returns the report on this broker's links; undefined before the first one. */
  readonly links: () => LinkReport | undefined;
  readonly dial: Dial;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly timing: PeerTiming;
}

const KINDS = ["bulk", "control"] as const satisfies readonly StreamKind[];
/**
 * A list of all leaderships is divided into messages with at most this many, which keeps each message far below the
 * size limit.
 */
const LEADERSHIPS_PER_MESSAGE = 50_000;
/** Problems that are normal while brokers start and stop. `report` does not log them as warnings. */
const EXPECTED: ReadonlySet<string> = new Set(["BROKER_UNREACHABLE", "NOT_READY", "SHUTTING_DOWN", "DEADLINE"]);

export class PeerLink {
  readonly nodeId: NodeId;
  readonly #addresses: PeerAddresses;
  readonly #options: PeerLinkOptions;
  readonly #dialers: Readonly<Record<StreamKind, PeerDialer>>;
  readonly #incoming: Partial<Record<StreamKind, IncomingStream>> = {};
  #state: "down" | "up" | "silent" = "down";
  #incarnation = "";
  /**
   * The start of the timeout for a silent peer. Messages from the peer and pauses of this process restart the timeout.
   */
  #receivedMs: number;
  /** Like `#receivedMs`, but answers on the streams that this broker has dialled do not count. */
  #incomingMs = 0;
  #isFlushPending = false;
  readonly #peerLeaderships = new LeadershipList();
  #peerDiskRoom: DiskRoom = "enough";
  /**
   * Problems that `report` skips, because otherwise every retry would log them. Cleared when the link goes up, and when
   * the peer gets a new configured address.
   */
  readonly #loggedProblems = new Set<string>();
  /**
   * When the link became one-way: all streams that this broker dials are open, but a stream of the peer is missing.
   * Undefined while the link is not one-way.
   */
  #oneWaySinceMs: number | undefined;
  /** Whether this broker has refused the peer's last greeting. */
  #hasConflict = false;

  constructor(options: PeerLinkOptions) {
    this.#options = options;
    this.nodeId = options.nodeId;
    this.#addresses = new PeerAddresses(options.addresses);
    this.#receivedMs = options.clock.monotonicMs();
    this.#dialers = { bulk: this.#dialer("bulk"), control: this.#dialer("control") };
  }

  get isUp(): boolean {
    return this.#state === "up";
  }

  /** Whether this broker can connect to the peer, but the peer has not connected to this broker. */
  get isOneWay(): boolean {
    return this.#oneWaySinceMs !== undefined && !this.isUp;
  }

  get queuedBytes(): number {
    return this.#dialers.bulk.open?.sendQueue.bytes ?? 0;
  }

  get queuedLargeBytes(): number {
    return this.#dialers.bulk.open?.largeBytes ?? 0;
  }

  /** Whether the peer's disk has room for records; `enough` until the peer reports it. */
  get diskRoom(): DiskRoom {
    return this.#peerDiskRoom;
  }

  start(): void {
    for (const kind of KINDS) this.#dialers[kind].dial();
  }

  /** Replaces the configured addresses. Open streams stay open, because the Hellos on them have identified the peer. */
  setAddresses(addresses: readonly string[]): void {
    if (!this.#addresses.setConfigured(addresses)) return;
    this.#loggedProblems.clear();
    this.#redial();
  }

  #redial(): void {
    for (const kind of KINDS) this.#dialers[kind].redial();
  }

  /** Queues an envelope for the peer. Returns false if the link is not up or its queue is full. */
  send(envelope: ReplicaEnvelope): boolean {
    if (this.#state !== "up") return false;
    const { message } = envelope;
    const isBulk = message.kind === "snapshot" || (message.kind === "append" && message.entries.length > 0);
    const stream = this.#dialers[isBulk ? "bulk" : "control"].open;
    if (stream === undefined || !stream.push(envelope)) return false;
    this.#flushSoon();
    return true;
  }

  trackTransit(withLarge: boolean): (() => boolean) | undefined {
    return this.#dialers.bulk.open?.trackTransit(withLarge);
  }

  /** Queues a note for the peer. Returns false if the link is not up or too many notes wait. */
  sendNote(note: string): boolean {
    if (this.#state !== "up" || this.#dialers.control.open?.sendQueue.pushNote(note) !== true) return false;
    this.#flushSoon();
    return true;
  }

  announce(leaderships: readonly Leadership[]): void {
    const control = this.#dialers.control.open;
    if (control === undefined || leaderships.length === 0) return;
    control.sendQueue.pushLeaderships({ full: false, leaderships });
    this.#flushSoon();
  }

  announceDisk(): void {
    this.#dialers.control.open?.sendQueue.pushStatus(this.#options.disk());
    this.#flushSoon();
  }

  announceLinks(): void {
    const links = this.#options.links();
    if (links === undefined) return;
    this.#dialers.control.open?.sendQueue.pushStatus({ links });
    this.#flushSoon();
  }

  announceStamp(greeting: string): void {
    this.#dialers.control.open?.sendQueue.pushStatus({ greeting });
    this.#flushSoon();
  }

  /**
   * Logs why the peer's greeting was refused. The first time, paused dialers dial immediately, because the peer waits
   * only briefly for this broker's greeting.
   */
  reportConflict(error: QuireError): void {
    this.#hasConflict = true;
    if (!this.#loggedProblems.has(error.message)) this.start();
    this.report(error, error.message);
  }

  /** Sends the time of this broker's clock. The lowest value is 1, because protobuf omits 0. */
  announceClock(): void {
    this.#dialers.control.open?.sendQueue.pushStatus({ wallMs: Math.max(1, this.#options.clock.wallMs()) });
    this.#flushSoon();
  }

  /**
   * Adds an incoming stream whose Hello is valid. Closes the older incoming stream of the same kind, and all incoming
   * streams of another incarnation. Paused dialers dial immediately, because the peer is running.
   */
  attach(stream: IncomingStream): void {
    const { hello } = stream;
    for (const kind of KINDS) {
      const former = this.#incoming[kind];
      const isSame = former?.hello?.incarnation === hello?.incarnation;
      if (former === undefined || (kind !== stream.kind && isSame)) continue;
      if (!isSame)
        this.report(
          new QuireError(
            "CONFLICT",
            `broker ${this.nodeId} connected with another incarnation; ` +
              "if two brokers with this node id run, give one of them another node id",
          ),
        );
      former.refuse(new QuireError("CONFLICT", `a newer ${kind} stream of broker ${this.nodeId} replaced this one`));
    }
    this.#incoming[stream.kind] = stream;
    this.#hasConflict = false;
    this.#noteReceived();
    this.#incomingMs = this.#receivedMs;
    // If the peer has moved, its Hello may be the only source of the new address.
    if (
      hello !== undefined &&
      addressProblem(hello.peerAddress, { portMin: 1 }) === undefined &&
      this.#addresses.setAnnounced(hello.peerAddress)
    )
      this.#redial();
    this.start();
    this.#review();
  }

  /** Removes an incoming stream that has closed, and takes the link down. */
  detach(stream: IncomingStream): void {
    if (this.#incoming[stream.kind] !== stream) return;
    delete this.#incoming[stream.kind];
    if (stream.kind === "control") {
      this.#peerLeaderships.clear();
      this.#peerDiskRoom = "enough";
      this.#options.events.onDiskHealth?.(this.nodeId, "healthy");
      this.#options.events.onLinks?.(this.nodeId, undefined);
    }
    this.#goDown("closed");
  }

  received(envelopes: readonly ReplicaEnvelope[], status: PeerStatus): void {
    const { leaderships, diskRoom, diskHealth = "healthy", links, wallMs, notes } = status;
    this.#noteReceived();
    this.#incomingMs = this.#receivedMs;
    if (diskRoom !== undefined) {
      this.#peerDiskRoom = diskRoom;
      // The room changes a moment before the health.
      const isJustFull = diskHealth === "healthy" && diskRoom !== "enough";
      this.#options.events.onDiskHealth?.(this.nodeId, isJustFull ? "full" : diskHealth);
    }
    if (links !== undefined) this.#options.events.onLinks?.(this.nodeId, links);
    if (wallMs !== undefined) this.#options.events.onClock(this.nodeId, wallMs);
    if (leaderships !== undefined) this.#receivedLeaderships(leaderships);
    let position = 0;
    for (const envelope of envelopes) this.#options.events.onMessage(this.nodeId, envelope, position++);
    if (notes !== undefined) for (const note of notes) this.#options.events.onNote(this.nodeId, note);
  }

  #receivedLeaderships({ full, leaderships }: LeadershipsMessage): void {
    if (full) this.#peerLeaderships.clear();
    this.#peerLeaderships.apply(leaderships);
    // While the link is down, leaderships are only collected. `#goUp` reports all of them after `onPeerUp`.
    if (this.isUp) this.#options.events.onLeaderships(this.nodeId, this.#incarnation, leaderships, full);
  }

  #noteReceived(): void {
    this.#receivedMs = this.#options.clock.monotonicMs();
    if (this.#state === "silent") this.#review();
  }

  tick(nowMs: number): void {
    const { timing } = this.#options;
    for (const kind of KINDS) this.#dialers[kind].tick(nowMs);
    const silentMs = nowMs - this.#receivedMs;
    if (silentMs > timing.silentMs && this.#state === "up") this.#goDown("silent");
    if (silentMs > timing.cutMs)
      this.#closeStreams(
        new QuireError("BROKER_UNREACHABLE", `broker ${this.nodeId} sent nothing for ${Math.round(silentMs)} ms`),
      );
    this.#closeAbandoned(nowMs);
    this.#watchOneWay(nowMs);
  }

  /**
   * Closes incoming streams that the peer has given up. If a firewall drops only the connections that the peer opens,
   * their end never arrives, and the peer's answers on the other streams would keep the link up forever.
   */
  #closeAbandoned(nowMs: number): void {
    if (this.#incoming.control === undefined || nowMs - this.#incomingMs <= 2 * this.#options.timing.cutMs) return;
    const error = new QuireError("BROKER_UNREACHABLE", `the streams of broker ${this.nodeId} have fallen silent`);
    for (const kind of KINDS) this.#incoming[kind]?.refuse(error);
  }

  /** Logs a problem if this broker can connect to the peer, but the peer does not connect to this broker. */
  #watchOneWay(nowMs: number): void {
    const isOneWay =
      KINDS.every((kind) => this.#dialers[kind].open !== undefined) &&
      KINDS.some((kind) => this.#incoming[kind] === undefined);
    // A refused greeting explains the missing streams, and has its own line in the log.
    if (!isOneWay || this.#hasConflict) this.#oneWaySinceMs = undefined;
    else this.#oneWaySinceMs ??= nowMs;
    if (this.#oneWaySinceMs === undefined || nowMs - this.#oneWaySinceMs < this.#options.timing.cutMs) return;
    this.report(
      new QuireError(
        "BROKER_UNREACHABLE",
        `this broker reaches broker ${this.nodeId}, but broker ${this.nodeId} does not reach this broker; ` +
          "check the peer address of this broker (peerAdvertise)",
      ),
      "one way",
    );
  }

  /**
   * Restarts the timeouts for a silent peer after a pause of this process, because no message could be received during
   * the pause.
   */
  restartTimeouts(nowMs: number): void {
    this.#receivedMs = nowMs;
    this.#incomingMs = nowMs;
    for (const kind of KINDS) this.#dialers[kind].restartTimeout(nowMs);
  }

  /** Takes a delay of this process out of the peer's silence, because its messages may wait unread in a socket. */
  excuse(lateMs: number, nowMs: number): void {
    this.#receivedMs = Math.min(nowMs, this.#receivedMs + lateMs);
    this.#incomingMs = Math.min(nowMs, this.#incomingMs + lateMs);
  }

  /** Closes all open streams in both directions. Both brokers then dial again. */
  #closeStreams(error: QuireError): void {
    for (const kind of KINDS) {
      this.#incoming[kind]?.refuse(error);
      this.#dialers[kind].open?.fail(error);
    }
  }

  stop(): void {
    for (const kind of KINDS) {
      this.#dialers[kind].stop();
      this.#incoming[kind]?.refuse(new QuireError("SHUTTING_DOWN", "this broker closes the link"));
    }
    this.#goDown("closed");
  }

  report(error: QuireError, problem: string = error.reason): void {
    if (this.#loggedProblems.has(problem)) return;
    this.#loggedProblems.add(problem);
    const fields = {
      peer: this.nodeId,
      address: this.#dialers.control.address,
      reason: error.reason,
      why: error.message,
    };
    if (EXPECTED.has(problem)) this.#options.logger.info(fields, "peer not reachable");
    else this.#options.logger.warn(fields, "peer link failed");
  }

  #dialer(kind: StreamKind): PeerDialer {
    const { hello, greeting, dial, clock, timing, random } = this.#options;
    return new PeerDialer(
      { kind, addresses: () => this.#addresses.all, hello, greeting, dial, clock, timing },
      random,
      {
        onOpen: () => {
          this.#noteReceived();
          if (kind === "control") {
            this.#announceAll();
            this.announceDisk();
            this.announceLinks();
            this.announceClock();
          }
          this.#review();
        },
        onReceived: () => this.#noteReceived(),
        onClosed: (error) => {
          // `#review` must come first: it logs "peer down", and `report` then does not also log that the peer is
          // unreachable.
          this.#review();
          if (error.reason === "CLUSTER_MISMATCH" && kind === "control")
            this.#options.events.onMismatch?.(this.#dialers.control.address);
          if (error.reason === "BROKER_UNREACHABLE") this.#options.events.onUnreachable?.(this.nodeId);
          if (error.reason === "BROKER_REMOVED") this.#options.events.onRemoved();
          else this.report(error);
        },
      },
    );
  }

  #announceAll(): void {
    const all = this.#options.leaderships();
    for (let at = 0; at < all.length || at === 0; at += LEADERSHIPS_PER_MESSAGE) {
      this.#dialers.control.open?.sendQueue.pushLeaderships({
        full: at === 0,
        leaderships: all.slice(at, at + LEADERSHIPS_PER_MESSAGE),
      });
    }
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#isFlushPending) return;
    this.#isFlushPending = true;
    this.#options.clock.soon(() => {
      this.#isFlushPending = false;
      for (const kind of KINDS) this.#dialers[kind].open?.flush();
    });
  }

  /** Brings the link up or down, depending on its open streams. */
  #review(): void {
    const hellos = KINDS.flatMap((kind) => [this.#dialers[kind].open?.peer, this.#incoming[kind]?.hello]);
    const [first] = hellos;
    const isComplete = first !== undefined && hellos.every((hello) => hello?.incarnation === first.incarnation);
    if (!isComplete) this.#goDown("closed");
    // During an upgrade of the peer, a stream to its former process can still be open. The lowest feature level is safe
    // for both processes.
    else if (this.#state !== "up")
      this.#goUp(first.incarnation, Math.min(...hellos.map((hello) => hello?.featureLevel ?? FIRST_FEATURE_LEVEL)));
  }

  #goUp(incarnation: string, featureLevel: number): void {
    this.#state = "up";
    this.#incarnation = incarnation;
    this.#loggedProblems.clear();
    this.#options.logger.info(
      { peer: this.nodeId, address: this.#dialers.control.address, incarnation, featureLevel },
      "peer up",
    );
    this.#options.events.onPeerUp(this.nodeId, incarnation, featureLevel);
    const leaderships = this.#peerLeaderships.all();
    if (this.isUp) this.#options.events.onLeaderships(this.nodeId, incarnation, leaderships, true);
  }

  #goDown(why: "closed" | "silent"): void {
    const wasUp = this.#state === "up";
    this.#state = why === "silent" ? "silent" : "down";
    if (!wasUp) return;
    for (const kind of KINDS) this.#dialers[kind].open?.clear();
    for (const problem of EXPECTED) this.#loggedProblems.add(problem);
    this.#options.logger.info({ peer: this.nodeId, address: this.#dialers.control.address, why }, "peer down");
    this.#options.events.onPeerDown(this.nodeId, why);
  }
}
