import type { ReplicaSetId } from "../../../../base/ids.ts";
import { limits } from "../../../../base/limits.ts";
import { metadataNotRead } from "../../../../base/refusals.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { findState } from "../../../../core/broker/partition/partition-state.ts";
import type {
  MqttClient,
  MqttSelection,
  MqttSharedGroup,
  MqttSharedGroupDetail,
  MqttSubscription,
  MqttTotals,
} from "../../model/descriptions.ts";
import type { DropReason, MqttReport } from "../../model/losses.ts";
import { CoordinatorState } from "../../state/sessions/coordinator-state.ts";
import type { ConnectionId, Will } from "../../state/sessions/steps.ts";
import { Tables } from "../../state/sessions/tables.ts";
import { brokerOfHost } from "../coordinator/hosts.ts";
import { partitionAt } from "../feed/source-ranges.ts";
import type { MqttParts } from "../mqtt-parts.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { Census, type Sums, totalsOf } from "./census.ts";
import { clientOf, filtersOf, groupOf, ifSelected, isStored } from "./describe.ts";
import { type Page, type PageQuery, scanPage } from "./pages.ts";

export type ListQuery = PageQuery & MqttSelection;

export interface HostedDetail {
  readonly client: MqttClient;
  readonly filters: readonly MqttSubscription[];
}

export interface StoredDetail extends HostedDetail {
  readonly serial: number;
  readonly isStored: boolean;
  readonly seat: ConnectionId | undefined;
  readonly will: Will | undefined;
}

const keyOf = ({ clientId }: MqttClient): string => clientId;

/**
 * Describes this broker's coordinators and connections. The requests and answers of `MqttOperator`'s calls are part of
 * the protocol between brokers.
 */
export class LocalState {
  readonly #routing: MqttRouting<MqttParts>;
  readonly #stored = new WeakMap<Tables, Census>();
  readonly #hosted: Census;
  readonly #lane: Lane;

  constructor(routing: MqttRouting<MqttParts>) {
    this.#routing = routing;
    this.#lane = routing.scheduler.background("statistics");
    this.#hosted = new Census(routing.clock, this.#lane, function* () {
      for (const session of routing.mqtt.sessions?.all() ?? []) yield session.isStored ? {} : session.describe();
    });
  }

  /** This broker's share of the cluster's totals, without a wait. */
  totals(): MqttTotals {
    return totalsOf([
      this.#hosted.latest(),
      ...this.#led().flatMap((tables) => [sizesOf(tables), this.#censusOf(tables).latest()]),
    ]);
  }

  report(): MqttReport {
    const { mqtt, time } = this.#routing;
    let fullness = 0;
    let outboxWaitMs = 0;
    for (const { ledger, outbox } of this.#led()) {
      const [oldest] = outbox.entries.values();
      fullness = Math.max(fullness, (ledger.counts.bytes + ledger.counts.outboxBytes) / ledger.limits.sessionBytes);
      if (oldest !== undefined)
        outboxWaitMs = Math.max(outboxWaitMs, Math.round(time.now().earliestMs - oldest.timestampMs));
    }
    return { losses: mqtt.dropped.recent(), fullness, outboxWaitMs };
  }

  async storedTotals(id: ReplicaSetId): Promise<MqttTotals> {
    const tables = await this.#tablesAt(id);
    return totalsOf([sizesOf(tables), await this.#censusOf(tables).fresh()]);
  }

  async hostedTotals(): Promise<Sums & { readonly dropped: readonly (readonly [DropReason, number])[] }> {
    return { ...(await this.#hosted.fresh()), dropped: [...this.#routing.mqtt.dropped.totals] };
  }

  async storedClients(id: ReplicaSetId, query: ListQuery): Promise<Page<MqttClient>> {
    const sessions = (await this.#tablesAt(id)).sessions.byClientId.values();
    return await scanPage(this.#lane, sessions, query, {
      select: (each) => (isStored(each) ? ifSelected(clientOf(each), query) : undefined),
      keyOf,
    });
  }

  hostedClients(query: ListQuery): Promise<Page<MqttClient>> {
    return scanPage(this.#lane, this.#routing.mqtt.sessions?.all() ?? [], query, {
      select: (each) => (each.isStored ? undefined : ifSelected(each.describe(), query)),
      keyOf,
    });
  }

  async storedClient(id: ReplicaSetId, clientId: string): Promise<StoredDetail | null> {
    const session = (await this.#tablesAt(id)).sessions.byClientId.get(clientId);
    if (session === undefined) return null;
    const { serial, connection: connectionId, will } = session;
    return {
      client: clientOf(session),
      filters: filtersOf(session),
      serial,
      isStored: isStored(session),
      seat: connectionId,
      will,
    };
  }

  async hostedClient(connectionId: ConnectionId & { readonly partition: ReplicaSetId }): Promise<HostedDetail | null> {
    const session = this.#routing.mqtt.sessions?.at(connectionId.partition, connectionId);
    return session === undefined ? null : { client: session.describe(), filters: session.filters() };
  }

  /** The serial keeps a repeated request from deleting the next session of a client that has returned. */
  async delete(
    id: ReplicaSetId,
    { clientId, serial }: { readonly clientId: string; readonly serial: number },
  ): Promise<null> {
    const { tables, writer } = this.#routing.mqtt.coordinators.at(id);
    await writer.commit(
      tables.sessions.byClientId.get(clientId)?.serial === serial ? { kind: "delete", clientId } : { kind: "confirm" },
    );
    return null;
  }

  async groups(id: ReplicaSetId, query: ListQuery): Promise<Page<MqttSharedGroup>> {
    return await scanPage(this.#lane, (await this.#tablesAt(id)).groups.byFilter.values(), query, {
      select: (group) => (group.filter.includes(query.contains ?? "") ? groupOf(group) : undefined),
      keyOf: ({ filter }) => filter,
    });
  }

  async group(id: ReplicaSetId, filter: string): Promise<MqttSharedGroupDetail | null> {
    const group = (await this.#tablesAt(id)).groups.byFilter.get(filter);
    if (group === undefined) return null;
    const query = { order: "inflight", countMax: limits.pageSize } as const;
    const { rows }: Page<MqttSharedGroupDetail["clients"][number]> = await scanPage(
      this.#lane,
      group.members.values(),
      query,
      {
        select: ({ clientId, seat: connectionId, deliveries }) => ({
          clientId,
          nodeId: connectionId && brokerOfHost(connectionId.host),
          inflight: deliveries.size,
        }),
        keyOf: ({ clientId }) => clientId,
      },
    );
    return { ...groupOf(group), clients: rows.map(({ item }) => item) };
  }

  #led(): Tables[] {
    return Array.from(this.#routing.mqtt.coordinators.led.values(), ({ tables }) => tables);
  }

  /**
   * Confirms the leadership without a write, and starts no coordinator for a partition that has never had a session.
   */
  async #tablesAt(id: ReplicaSetId): Promise<Tables> {
    const { view, dataPlane, mqttBroker } = this.#routing;
    const at = partitionAt(this.#routing, id);
    if (at === undefined) throw metadataNotRead(view.self);
    await dataPlane.confirmedRange(at);
    return findState(mqttBroker.partitions.serving(at).replica, CoordinatorState)?.tables ?? new Tables();
  }

  #censusOf(tables: Tables): Census {
    return this.#stored.getOrInsertComputed(
      tables,
      () => new Census(this.#routing.clock, this.#lane, () => subscribersOf(tables)),
    );
  }
}

function* subscribersOf({ sessions, groups }: Tables): Generator<Partial<Sums>> {
  for (const session of sessions.byClientId.values()) yield clientOf(session);
  for (const group of groups.byFilter.values()) yield groupOf(group);
}

const sizesOf = ({ sessions: { byConnection, byClientId }, groups, outbox }: Tables): Partial<MqttTotals> => ({
  online: byConnection.size,
  offline: byClientId.size - byConnection.size,
  sharedGroups: groups.byFilter.size,
  outbox: outbox.entries.size,
});
