import type { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { PartyLog } from "../../../../server/routing/traffic/party-log.ts";
import type { NameAccess } from "../../../../server/security/name-access.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { MqttClient, MqttSubscription } from "../../model/descriptions.ts";
import type { Message, Qos } from "../../model/message.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import { optionsOf, type SubscriptionRequest, toGrant } from "../../model/subscription.ts";
import type { InflightMessage } from "../../state/sessions/steps.ts";
import { sessionParty } from "../admin/topic-readers.ts";
import type { Connected, Given } from "../coordinator-notes.ts";
import { expected } from "../retrying.ts";
import type { Session, SessionClient, SessionClosing, SessionRequest } from "../session-port.ts";
import { evictionError, leftBehind } from "../session-refusals.ts";
import type { ConnectionHandler, CoordinatorLine } from "./coordinator-line.ts";
import { inWindow } from "./in-window.ts";
import type { Acknowledgement } from "./packet-window.ts";
import { Publisher } from "./publisher.ts";
import { Sender } from "./sender.ts";
import type { HostParts, SessionParts } from "./session-parts.ts";
import { Subscriptions } from "./subscriptions.ts";
import { matchesSys, SysSubscriptions } from "./sys-subscriptions.ts";

/**
 * A session during one connection. It creates its parts at their first use, because most devices only publish or only
 * subscribe.
 */
export class HostedSession implements Session, SessionParts, ConnectionHandler {
  readonly host: HostParts;
  readonly client: SessionClient;
  readonly call: SessionCall;
  readonly access: NameAccess;
  readonly clientId: string;
  readonly inflightMax: number;
  readonly queuedMax: number;
  readonly line: CoordinatorLine;
  readonly connectionId: number;
  readonly coordinatorOffsetMs: number | undefined;
  readonly serial: number;
  readonly epoch: number;
  readonly repeatsThrough: number;
  readonly isPresent: boolean;
  readonly isStored: boolean;
  unsettledWill: SessionParts["unsettledWill"];
  isRunning = false;
  hasEnded = false;
  readonly #expiryMs: number;
  readonly #sinceMs: number;
  #hasStarted = false;
  #endReason: QuireError | undefined;
  #closed: Promise<void> | undefined;
  #publisher: Publisher | undefined;
  #sender: Sender | undefined;
  #subscriptions: Subscriptions | undefined;
  #sys: SysSubscriptions | undefined;
  #log: PartyLog | undefined;

  constructor(
    parts: Pick<SessionParts, "host" | "client" | "access" | "line" | "connectionId" | "unsettledWill">,
    request: SessionRequest,
    connected: Connected,
  ) {
    ({
      host: this.host,
      client: this.client,
      access: this.access,
      line: this.line,
      connectionId: this.connectionId,
      unsettledWill: this.unsettledWill,
    } = parts);
    ({ call: this.call, clientId: this.clientId, inflightMax: this.inflightMax, queuedMax: this.queuedMax } = request);
    ({
      session: this.serial,
      epoch: this.epoch,
      repeatsThrough: this.repeatsThrough,
      isPresent: this.isPresent,
    } = connected);
    this.#expiryMs = request.expiryMs;
    this.#sinceMs = Math.round(this.host.routing.time.now().latestMs);
    this.isStored = this.#expiryMs > 0 || this.isPresent;
    const { time, clock } = this.host.routing;
    const { timeMs } = connected;
    this.coordinatorOffsetMs = timeMs > time.now().latestMs ? timeMs - clock.monotonicMs() : undefined;
    for (const packetId of connected.receivedIds) this.#publishing().received(packetId);
    this.given(connected.flights);
  }

  get log(): PartyLog {
    this.#log ??= this.host.routing.traffic.logOf(sessionParty(this.clientId, this.call.caller.principal ?? ""));
    return this.#log;
  }

  get subscribedFilters(): Iterable<string> {
    return this.#subscriptions?.grants.keys() ?? [];
  }

  queuedIn(sources: ReadonlySet<ReplicaSetId>): number {
    return this.#sender?.queuedIn(sources) ?? 0;
  }

  /** @throws QuireError */
  async resume(connected: Connected): Promise<void> {
    if (connected.grants.length > 0) await this.#subscribed().resume(connected);
    // The session has missed the changes of the statistics while it was offline.
    for (const [filter, grant] of connected.grants) if (matchesSys(filter)) this.#watching().add(filter, grant, true);
  }

  start(): void {
    this.#hasStarted = true;
    if (this.#endReason !== undefined) return this.client.end(this.#endReason);
    this.isRunning = !this.hasEnded;
    this.#sender?.pump();
  }

  given(inflightMessages: Given): void {
    if (inflightMessages.length > 0) this.#sending().addInflight(inflightMessages as readonly InflightMessage[]);
  }

  end(why: QuireError): void {
    // The next connection begins after the takeover's time, and no message of this one may follow its messages.
    if (why.reason === "MEMBER_FENCED" && this.#publisher?.isBusy)
      this.host.routing.clock.after(mqttLimits.takeoverMs / 2, () => this.#publisher?.giveUp(why));
    if (this.hasEnded) return;
    const wasRunning = this.isRunning;
    [this.hasEnded, this.isRunning, this.#endReason] = [true, false, why];
    if (why.reason === "LEADER_UNKNOWN") this.#publisher?.giveUp(why);
    if (wasRunning) this.client.end(why);
  }

  publish(message: Message, packetId: number, done: (refusal?: QuireError) => void): void {
    this.host.traffic.received[message.qos] += 1;
    this.#publishing().publish(message, packetId, done);
  }

  backlog(): Promise<void> | undefined {
    return this.#publisher?.backlog();
  }

  release(packetId: number, done: (wasKnown: boolean) => void): void {
    this.#publishing().release(packetId, done);
  }

  acknowledge(packet: Acknowledgement, packetId: number): boolean {
    const isKnown = this.#sender?.window.acknowledge(packet, packetId) ?? false;
    this.#sender?.pump();
    return isKnown;
  }

  subscribe(
    requests: readonly SubscriptionRequest[],
    done: (outcomes: readonly (Qos | QuireError)[]) => void,
    packets = 1,
  ): void {
    void this.#change(packets, (subscriptions) =>
      subscriptions.subscribe(requests, (outcomes) => {
        done(outcomes);
        for (const [at, request] of requests.entries()) {
          if (typeof outcomes[at] !== "number") continue;
          this.host.unserved.subscribed(this.clientId, request.filter);
          if (matchesSys(request.filter)) this.#watch(request);
        }
      }),
    );
  }

  unsubscribe(filters: readonly string[], done: (haveExisted: readonly boolean[]) => void): void {
    void this.#change(1, async (subscriptions) => {
      for (const filter of filters) this.#sys?.remove(filter);
      done(await subscriptions.unsubscribe(filters));
    });
  }

  /** Counts only what this broker has. The coordinator has the backlog of a stored session. */
  describe(): MqttClient {
    return {
      clientId: this.clientId,
      user: this.call.caller.principal ?? "",
      nodeId: this.host.routing.view.self,
      sinceMs: this.#sinceMs,
      expiryMs: this.#expiryMs,
      subscriptions: this.#subscriptions?.grants.size ?? 0,
      backlog: this.#sender?.queued ?? 0,
      inflight: this.#sender?.window.unshared ?? 0,
      lost: this.#sender?.lost ?? 0,
    };
  }

  filters(): MqttSubscription[] {
    return Array.from(this.#subscriptions?.grants ?? [], ([filter, grant]) => ({ filter, ...optionsOf(grant) }));
  }

  pinged(): void {
    this.#sender?.window.pinged();
  }

  drained(): void {
    this.#sender?.pump();
  }

  /** The requests to the coordinator continue after the time limit. */
  close(closing: SessionClosing): Promise<void> {
    [this.hasEnded, this.isRunning] = [true, false];
    this.#closed ??= new Promise((resolve) => {
      const timer = this.host.routing.clock.after(mqttLimits.graceMs, () =>
        resolve(this.#publisher?.giveUp(evictionError("abandoned"))),
      );
      void this.#close(closing).then(() => resolve(timer.cancel()));
    });
    return this.#closed;
  }

  /** The will follows the last messages. */
  async #close({ will, expiryMs }: SessionClosing): Promise<void> {
    const { line, connectionId } = this;
    this.#sys?.close();
    this.#sender?.close(this.#endReason?.reason === "BUFFER_FULL" ? "slow_subscriber" : "session_ended");
    const leaving = this.#subscriptions?.close(this.#expiryMs > 0 && expiryMs !== 0);
    // Clients could otherwise leave a message behind with each of any number of connections.
    if (this.host.memory.publishingBytes > 2 * mqttLimits.publishingBytesPerBroker)
      this.#publisher?.giveUp(leftBehind());
    await this.#publisher?.settled();
    line.forget(connectionId);
    if (will === "postpone") void line.endAfterGrace(connectionId);
    const last =
      will === "postpone"
        ? line.request(connectionId, { kind: "unsubscribe", filters: [] })
        : line.request(connectionId, {
            kind: "disconnect",
            sendsWill: will === "send" && (this.#hasStarted || "if owed"),
            expiryMs,
            willNotBeforeMs: will === "send" ? this.#publisher?.notBeforeMs : undefined,
          });
    await Promise.all([last.catch(expected), leaving]);
  }

  /** The client's earlier messages come first, so that a subscription finds the retained ones among them. */
  async #change(packets: number, run: (subscriptions: Subscriptions) => Promise<void>): Promise<void> {
    try {
      await this.call.turn({ requestsPerSecond: packets });
      await this.#publisher?.settled();
      await this.#subscriptions?.giveWay();
      await inWindow(this.host.routing, this, async () => {
        if (!this.hasEnded) await run(this.#subscribed());
      });
    } catch (thrown) {
      this.end(expected(thrown));
    }
  }

  #watch(request: SubscriptionRequest): void {
    const sys = this.#watching();
    const { filter, sendsRetained } = request;
    sys.add(filter, toGrant(request), sendsRetained === "always" || (sendsRetained === "if new" && !sys.has(filter)));
  }

  #watching(): SysSubscriptions {
    this.#sys ??= new SysSubscriptions(this, this.#sending());
    return this.#sys;
  }

  #publishing(): Publisher {
    this.#publisher ??= new Publisher(this);
    return this.#publisher;
  }

  #sending(): Sender {
    this.#sender ??= new Sender(this);
    return this.#sender;
  }

  #subscribed(): Subscriptions {
    this.#subscriptions ??= new Subscriptions(this, this.#sending());
    return this.#subscriptions;
  }
}
