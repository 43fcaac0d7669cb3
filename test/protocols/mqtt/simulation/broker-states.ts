/** Looks into the MQTT state of the running brokers. */

import { findState } from "../../../../src/core/broker/partition/partition-state.ts";
import { RetainedState } from "../../../../src/protocols/mqtt/state/retained/retained-state.ts";
import { CoordinatorState } from "../../../../src/protocols/mqtt/state/sessions/coordinator-state.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";

export const mqttStateOf = (replica: Parameters<typeof findState>[0]) =>
  findState(replica, CoordinatorState) ?? findState(replica, RetainedState);

const named = (owner: string, counts: Record<string, number>): string[] =>
  Object.entries(counts).flatMap(([what, count]) => (count === 0 ? [] : [`${owner} has ${count} ${what}`]));

/** Returns what the brokers keep of unfinished messages, and `withSessions` also of sessions. */
export function leftovers(brokers: readonly SimBroker[], { withSessions = false } = {}): string[] {
  return brokers.flatMap(({ nodeId, routing, replicas }) => {
    const ofCoordinators = [...(replicas?.all() ?? [])].flatMap((replica) => {
      const tables = replica.serving ? findState(replica, CoordinatorState)?.tables : undefined;
      if (tables === undefined) return [];
      const { ledger, outbox, sessions, groups, backlogs } = tables;
      const { outboxBytes, flights: inflightMessages, receivedIds, bytes } = ledger.counts;
      const byConnection = sessions.byConnection.size + groups.byConnection.size;
      return named(`coordinator ${replica.replicaSetId}`, {
        ...{
          outboxBytes,
          inflightMessages,
          receivedIds,
          outboxEntries: outbox.entries.size,
          outboxBatches: outbox.batches.size,
        },
        ...(withSessions && {
          bytes,
          byConnection,
          sessions: sessions.byClientId.size,
          lists: backlogs.lists.size,
          tracks: backlogs.tracks.size,
        }),
      });
    });
    return [...ofCoordinators, ...named(`host ${nodeId}`, routing?.mqtt.sessions?.memory ?? {})];
  });
}
