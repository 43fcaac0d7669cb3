import { authorOf } from "../../../../base/access/authors.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Counter } from "../../../../base/ports.ts";
import { NameAccess } from "../../../../server/security/name-access.ts";
import { bytesOfRecord, recordOfMessage } from "../../model/message-record.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { ConnectionId, Will } from "../../state/sessions/steps.ts";
import type { CoordinatorParts } from "../coordinator/coordinators.ts";
import { type Connected, coordinatorOf, pendingPublishOf } from "../coordinator-notes.ts";
import { dropsDenied, isDenial } from "../drops-denied.ts";
import { nameRefusal, preparedHome, sizeRefusal, storablePacketBytes, tooLarge } from "../message-checks.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import type { Session, SessionClient, SessionRequest, Sessions } from "../session-port.ts";
import { deviceOf } from "../will-order.ts";
import { CoordinatorLine } from "./coordinator-line.ts";
import { FanOut } from "./fan-out.ts";
import { HostedSession } from "./hosted-session.ts";
import { inWindow } from "./in-window.ts";
import type { HostParts } from "./session-parts.ts";
import { SourceWaitlists } from "./source-waitlists.ts";
import { Stalls } from "./stalls.ts";
import { type SysOptions, SysReporter } from "./sys-reporter.ts";
import { UnservedRequests } from "./unserved-requests.ts";

/** A CONNECT that has passed its checks. */
interface Arrival {
  readonly client: SessionClient;
  readonly access: NameAccess;
  readonly signal: AbortSignal;
  readonly will: Will | undefined;
  readonly arrivedMs: number;
}

/** The sessions whose connections are on this broker. */
export class Host implements Sessions, HostParts {
  readonly routing: MqttRouting<CoordinatorParts>;
  readonly fanOut: FanOut;
  readonly waitlists: SourceWaitlists;
  readonly stalls = new Stalls();
  readonly sys: SysReporter;
  readonly unserved: UnservedRequests;
  readonly wire = { packetsIn: 0, packetsOut: 0, bytesIn: 0, bytesOut: 0 };
  readonly memory = { publishingBytes: 0, queued: 0, largeSessionBytes: 0 };
  readonly traffic: HostParts["traffic"] = { received: [0, 0, 0], delivered: [0, 0, 0] };
  readonly #lines = new Map<ReplicaSetId, CoordinatorLine>();
  #id: string | undefined;
  /** A broadcast asks for the same source once for each subscriber. */
  #lastSource: ReplicaSetId | undefined;
  #lastTopic: string | undefined;
  #shortenedDeliveries: Counter | undefined;

  constructor(routing: MqttRouting<CoordinatorParts>, sys: SysOptions) {
    this.routing = routing;
    this.fanOut = new FanOut(routing);
    this.waitlists = new SourceWaitlists(routing);
    this.sys = new SysReporter(this, sys);
    this.unserved = new UnservedRequests(routing);
  }

  get shortenedDeliveries(): Counter {
    this.#shortenedDeliveries ??= this.routing.brokerMetrics.counter("quire_shortened_deliveries_total", {
      protocol: "mqtt",
    });
    return this.#shortenedDeliveries;
  }

  storablePacketBytes(request: Parameters<Sessions["storablePacketBytes"]>[0]): number {
    return storablePacketBytes(this.routing, request.clientId, request.expiryMs > 0 || !request.cleanStart);
  }

  async open(request: SessionRequest, client: SessionClient, signal: AbortSignal): Promise<Session> {
    const { clientId, call } = request;
    const access = new NameAccess(call, clientId, this.routing.mqtt.mappings, this.routing.mqtt.exchange?.needs);
    const arrivedMs = this.routing.time.now().latestMs;
    await call.turn({ requestsPerSecond: 1 });
    await this.routing.mqtt.coordinators.prepare();
    const will = await this.#willOf(request, access, arrivedMs);
    return await inWindow(this.routing, { call, line: this.lineOf(clientId), signal }, () =>
      this.#connect(request, { client, access, signal, will, arrivedMs }),
    );
  }

  async #connect(
    request: SessionRequest,
    { client, access, signal, will, arrivedMs }: Arrival,
  ): Promise<HostedSession> {
    const { clientId, cleanStart, expiryMs, inflightMax, call } = request;
    const line = this.lineOf(clientId);
    const splitsOverlaps = client.takesProperties;
    const unsettledWill = will?.device && { name: will.name, device: will.device };
    let state: Connected | undefined;
    const accepted = (connectionId: number, connected: Connected): HostedSession => {
      state = connected;
      return new HostedSession({ host: this, client, access, line, connectionId, unsettledWill }, request, connected);
    };
    const session = await line.arrive(
      {
        kind: "connect",
        clientId,
        user: call.caller.principal ?? "",
        cleanStart,
        expiryMs,
        window: inflightMax,
        ...(splitsOverlaps && { splitsOverlaps }),
        will,
        arrivedMs,
      },
      { undo: { kind: "disconnect", sendsWill: "if owed" }, signal, accepted },
    );
    try {
      await session.resume(state as Connected);
      return session;
    } catch (thrown) {
      void session.close({ will: "send" });
      throw thrown;
    }
  }

  *all(): Generator<HostedSession> {
    for (const { byConnection } of this.#lines.values())
      for (const holder of byConnection.values()) if (holder instanceof HostedSession) yield holder;
  }

  at(coordinator: ReplicaSetId, { host, seat: connectionId }: ConnectionId): HostedSession | undefined {
    const holder = this.#lines.get(coordinator)?.byConnection.get(connectionId);
    return host === this.#id && holder instanceof HostedSession ? holder : undefined;
  }

  topicOf(source: ReplicaSetId): string | undefined {
    if (source !== this.#lastSource || this.#lastTopic === undefined) {
      this.#lastSource = source;
      this.#lastTopic = this.routing.view.partitionOf(source)?.topic.name;
    }
    return this.#lastTopic;
  }

  lineOf(key: string): CoordinatorLine {
    const { view, random } = this.routing;
    const partition = coordinatorOf(view, key);
    this.#id ??= `${view.self}:${random.uuid().slice(-12)}`;
    const id = this.#id;
    return this.#lines.getOrInsertComputed(partition, () => new CoordinatorLine(this.routing, partition, id));
  }

  async #willOf(
    { will, clientId, call }: SessionRequest,
    access: NameAccess,
    arrivedMs: number,
  ): Promise<Will | undefined> {
    if (will === undefined) return undefined;
    const { name } = will.message;
    const record = recordOfMessage(will.message, clientId, 0);
    const bytes = bytesOfRecord(record);
    if (bytes > mqttLimits.willBytes) throw tooLarge(bytes, mqttLimits.willBytes, "for a will; shorten it");
    const refusal = nameRefusal(name) ?? sizeRefusal(this.routing, await preparedHome(this.routing, name), bytes);
    try {
      if (refusal !== undefined) throw refusal;
      await access.require("write", name);
    } catch (thrown) {
      if (!(thrown instanceof QuireError && isDenial(thrown, name) && dropsDenied(this.routing))) throw thrown;
      this.routing.mqtt.dropped.count("denied_publish", 1, { clientId, why: thrown.message });
      return undefined;
    }
    const device = deviceOf(call.caller.principal ?? "", will.message, arrivedMs);
    return { ...pendingPublishOf(name, record), caller: authorOf(call.caller), delayMs: will.delayMs, device };
  }
}
