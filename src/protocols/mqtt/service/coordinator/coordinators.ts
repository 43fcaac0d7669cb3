import { countdown, ownCall } from "../../../../base/call-context.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import { metadataNotRead } from "../../../../base/refusals.ts";
import { MQTT_TOPIC } from "../../../../base/topics/coordinator-topic.ts";
import { findState, type PartitionState } from "../../../../core/broker/partition/partition-state.ts";
import type { Replica } from "../../../../core/replica/replica-ports.ts";
import type { Dial } from "../../../../server/routing/peers/lines.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import { CoordinatorState } from "../../state/sessions/coordinator-state.ts";
import type { Membership } from "../../state/sessions/steps.ts";
import { SESSIONS_LINE } from "../coordinator-notes.ts";
import { partitionAt } from "../feed/source-ranges.ts";
import type { LeaderCall, LeaderCalls } from "../leader-calls-port.ts";
import type { MqttRouting, SharedParts } from "../mqtt-routing.ts";
import { retrying } from "../retrying.ts";
import { WillOrder } from "../will-order.ts";
import { TICK_MS } from "./coordination.ts";
import { Coordinator } from "./coordinator.ts";
import { newStepRounds, type StepRounds } from "./coordinator-writer.ts";
import { HostRequests } from "./host-requests.ts";

export interface CoordinatorParts extends SharedParts {
  readonly coordinators: Coordinators;
}

/** The coordinators among the partitions that this broker leads. */
export class Coordinators {
  /** Returns the memberships whose sessions have ended or unsubscribed. */
  readonly askEnded: LeaderCall<readonly Membership[], readonly Membership[]>;
  /** Opens the line of a host to a coordinator. */
  readonly dial: Dial;
  readonly willOrder: WillOrder;
  readonly #routing: MqttRouting<CoordinatorParts>;
  readonly #led = new Map<ReplicaSetId, Coordinator>();
  readonly #rounds: StepRounds;
  readonly #unwatch: () => void;
  #preparing: Promise<void> | undefined;

  constructor(routing: MqttRouting<CoordinatorParts>, calls: LeaderCalls) {
    this.#routing = routing;
    this.#rounds = newStepRounds(routing.clock);
    // A new leader starts without a request, because backlogs, wills and expiry need no client.
    this.#unwatch = routing.view.watch(() => this.#refresh());
    this.dial = routing.peers.stream(
      SESSIONS_LINE,
      (id, host, line) => new HostRequests(this.at(id as ReplicaSetId), String(host), line),
    );
    this.willOrder = new WillOrder(routing);
    this.askEnded = calls.define("ended-members", (id, members) => this.#ended(id, members));
  }

  /** Lacks the partitions that have never had a session. */
  get led(): ReadonlyMap<ReplicaSetId, Coordinator> {
    return this.#led;
  }

  /** @throws QuireError as `ServedPartitions.serving` */
  at(id: ReplicaSetId): Coordinator {
    const { view, mqttBroker } = this.#routing;
    const at = partitionAt(this.#routing, id);
    // An old view would have old mappings and rules.
    if (at?.topic !== MQTT_TOPIC || !view.ready) throw metadataNotRead(view.self);
    const { replica } = mqttBroker.partitions.serving(at);
    return replica.leadership.state(Coordinator, () => this.#start(replica));
  }

  #start(replica: Replica): Coordinator {
    const id = replica.replicaSetId;
    const state = (replica.machine as PartitionState).stateOf(CoordinatorState);
    const coordinator = new Coordinator(this.#routing, replica.leadership, { state, rounds: this.#rounds });
    this.#led.set(id, coordinator);
    onAbort(coordinator.signal, () => {
      this.#led.delete(id);
      if (replica.serving) this.#routing.clock.after(TICK_MS, () => this.#refresh());
    });
    return coordinator;
  }

  /** Creates the coordinators and the default topic at the first use of MQTT. @throws QuireError */
  prepare(): Promise<void> | undefined {
    const routing = this.#routing;
    if (routing.view.topic(MQTT_TOPIC) !== undefined) return undefined;
    const call = ownCall(countdown(routing.clock, mqttLimits.requestMs));
    const create = async (): Promise<void> => {
      await routing.mqtt.mappings.prepare();
      await routing.mqtt.controllerCalls.ensureCoordinators(call);
    };
    this.#preparing ??= retrying(
      routing,
      routing.mqtt.stopped,
      create,
      ({ retry }) => retry === "never" || call.remainingMs() === 0,
    ).finally(() => {
      this.#preparing = undefined;
    });
    return this.#preparing;
  }

  close(): void {
    this.#unwatch();
    for (const coordinator of this.#led.values()) coordinator.close();
  }

  #refresh(): void {
    const { view, mqttBroker } = this.#routing;
    for (const { replicaSetId } of (view.ready && view.topic(MQTT_TOPIC)?.assignments) || []) {
      const replica = mqttBroker.replicaOf(replicaSetId);
      const isServed = replica?.serving && replica.failure === undefined && mqttBroker.partitions.runs(replica);
      if (isServed && findState(replica, CoordinatorState) !== undefined) this.at(replicaSetId);
    }
  }

  async #ended(id: ReplicaSetId, members: readonly Membership[]): Promise<readonly Membership[]> {
    const { tables, writer } = this.at(id);
    const hasEnded = ({ clientId, session: serial, filter }: Membership): boolean => {
      const session = tables.sessions.byClientId.get(clientId);
      return session?.serial !== serial || !session.shares?.has(filter);
    };
    // The sessions of a restored group may still be on their way.
    if (tables.restores.state.staged !== undefined) return [];
    // A replaced leader does not know newer sessions.
    if (members.some(hasEnded)) await writer.commit({ kind: "confirm" });
    return members.filter(hasEnded);
  }
}
