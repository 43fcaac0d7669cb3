/** Lists the MQTT subscribers of a Quire topic: hosts know their own sessions, and coordinators the stored ones. */
import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { type PartyName, partyName } from "../../../../base/traffic/topic-traffic.ts";
import type { PartyRow } from "../../../../server/routing/traffic/party-rows.ts";
import { isShared } from "../../model/names.ts";
import type { Subscription } from "../../state/sessions/match-list.ts";
import type { MqttParts } from "../mqtt-parts.ts";
import { isStored } from "./describe.ts";

/** A fleet often shares its filters, but each device may also have its own. */
const REMEMBERED_FILTERS_MAX = 1_000;

export const sessionParty = (clientId: string, user: string): PartyName =>
  partyName({ kind: "client", protocol: "mqtt", name: clientId, user });

export const sharedParty = (filter: string): PartyName =>
  partyName({ kind: "sharedSubscription", protocol: "mqtt", name: filter });

/** Implements `FindReaders`. The rates come from the hosts, which count each delivery. */
export function* topicReaders(mqtt: MqttParts, topic: string): Generator<PartyRow | undefined> {
  const sources = new Set(mqtt.mappings.sources().flatMap((source) => (source.topic === topic ? source.id : [])));
  if (sources.size === 0) return;
  const remembered = new Map<string, boolean>();
  const reads = (filter: string): boolean => {
    const result = remembered.get(filter) ?? mqtt.mappings.sourcesOf(filter).some(({ id }) => sources.has(id));
    if (remembered.size < REMEMBERED_FILTERS_MAX) remembered.set(filter, result);
    return result;
  };
  for (const session of mqtt.sessions?.all() ?? []) {
    let isReader = false;
    for (const filter of session.isStored ? [] : session.subscribedFilters) {
      isReader = !isShared(filter) && reads(filter);
      if (isReader) break;
      yield undefined;
    }
    const party = isReader && sessionParty(session.clientId, session.call.caller.principal ?? "");
    yield party ? { party, rate: 0, lag: session.queuedIn(sources), count: 1 } : undefined;
  }
  for (const { tables } of mqtt.coordinators.led.values()) {
    for (const session of tables.sessions.byClientId.values()) {
      let lag: number | undefined;
      for (const subscription of isStored(session) ? session.subscriptions : []) {
        if (reads(subscription.list.filter)) lag = (lag ?? 0) + backlogIn(subscription, sources);
        yield undefined;
      }
      const members = session.isOnline ? undefined : 0;
      yield lag === undefined
        ? undefined
        : { party: sessionParty(session.clientId, session.user), rate: 0, lag, members, count: 1 };
    }
    for (const { filter, subscription, returned, online } of tables.groups.byFilter.values()) {
      const lag = backlogIn(subscription, sources) + returned.size;
      yield reads(filter) ? { party: sharedParty(filter), rate: 0, lag, members: online, count: 1 } : undefined;
    }
  }
}

const backlogIn = (subscription: Subscription, sources: ReadonlySet<ReplicaSetId>): number =>
  sumOf(subscription.list.tracks, (track) =>
    sources.has(track.source) ? track.offsets.end - track.positionOf(subscription) : 0,
  );
