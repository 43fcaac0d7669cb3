/** The snapshot of a coordinator, as JSON. It keeps every order on which a later step depends. */
import type { ReplicaSetId } from "../../../../base/ids.js";
import type { Grant } from "../../model/subscription.js";
import type { RestoreState } from "./backup/restores.js";
import type { Ledger } from "./ledger.js";
import { type MatchList, type Subscription, Track } from "./match-list.js";
import { OffsetRuns } from "./offset-runs.js";
import type { OutboxEntry, PublishOutbox } from "./publish-outbox.js";
import type { Member, SharedGroup } from "./shared-groups.js";
import type { Cut, InflightMessage, Matches, OutboxBatch, Place, Scan, SharedDelivery, Will } from "./steps.js";
import { type Connection, packetIdOf, type Share, StoredSession } from "./stored-session.js";
import { Tables } from "./tables.js";

/**
 * The index of a list, the grant, and the position in each of the list's tracks if it has any. 0 stands for the oldest
 * offset.
 */
type SubscriptionRow = [list: number, grant: Grant, ...positions: number[]];

interface RareFields {
  readonly connection: Connection | undefined;
  readonly will: Will | undefined;
  readonly shares: [string, Share][] | undefined;
  readonly flights: InflightMessage[] | undefined;
  readonly received: [number, number][] | undefined;
  readonly scans: Scan[] | undefined;
}

type SessionRow = [
  clientId: string,
  serial: number,
  user: string,
  expiryMs: number,
  sinceMs: number,
  lost: number,
  lastInflightSerial: number,
  subscriptions: SubscriptionRow[],
  rare: RareFields,
];

interface GroupRow {
  readonly subscription: SubscriptionRow;
  readonly members: (Omit<Member, "group" | "deliveries"> & { readonly loans: SharedDelivery[] })[];
  readonly ready: string[];
  readonly returned: Place[];
  readonly turn: number;
  readonly lost: number;
}

interface Snapshot extends Pick<Ledger, "counts" | "dropped">, Pick<PublishOutbox, "producer"> {
  readonly filters: string[];
  readonly tracks: [list: number, source: ReplicaSetId, changes: number, first: number, ends: number[]][];
  readonly positions: Cut;
  readonly staged: readonly Matches[];
  readonly sessions: SessionRow[];
  readonly groups: GroupRow[];
  readonly parcels: OutboxEntry[];
  readonly shipments: OutboxBatch[];
  readonly restores: RestoreState;
}

export function encodeTables({ ledger, backlogs, outbox, sessions, groups, restores }: Tables): Buffer {
  const indexes = new Map<MatchList, number>();
  for (const list of backlogs.lists.values()) indexes.set(list, indexes.size);
  const rowOf = (subscription: Subscription): SubscriptionRow => {
    const row: SubscriptionRow = [indexes.get(subscription.list) as number, subscription.grant];
    for (const { positions } of subscription.list.tracks) row.push(positions?.get(subscription) ?? 0);
    while (row.length > 2 && row.at(-1) === 0) row.pop();
    return row;
  };
  const snapshot: Snapshot = {
    counts: ledger.counts,
    dropped: ledger.dropped,
    filters: [...backlogs.lists.keys()],
    tracks: Array.from(backlogs.tracks, ({ list, source, changes, offsets }) => [
      indexes.get(list) as number,
      source,
      changes,
      ...offsets.row,
    ]),
    positions: [...backlogs.positions],
    staged: backlogs.staged,
    sessions: Array.from(sessions.byClientId.values(), (session) =>
      sessionRow(session, session.subscriptions.map(rowOf)),
    ),
    groups: Array.from(groups.byFilter.values(), (group) => groupRow(group, rowOf(group.subscription))),
    producer: outbox.producer,
    parcels: [...outbox.entries.values()],
    shipments: [...outbox.batches.values()],
    restores: restores.state,
  };
  return Buffer.from(JSON.stringify(snapshot));
}

function sessionRow(session: StoredSession, subscriptions: SubscriptionRow[]): SessionRow {
  const {
    clientId,
    serial,
    user,
    expiryMs,
    sinceMs,
    lost,
    lastInflightSerial,
    connection,
    will,
    shares,
    inflightMessages,
    received,
    scans,
  } = session;
  const rare: RareFields = {
    connection,
    will,
    shares: shares && [...shares],
    flights: inflightMessages && [...inflightMessages.values()],
    received: received && [...received],
    scans: scans && [...scans.values()],
  };
  return [clientId, serial, user, expiryMs, sinceMs, lost, lastInflightSerial, subscriptions, rare];
}

const groupRow = ({ members, ready, returned, turn, lost }: SharedGroup, subscription: SubscriptionRow): GroupRow => ({
  subscription,
  members: Array.from(members.values(), ({ group: _group, deliveries, ...member }) => ({
    ...member,
    loans: [...deliveries.values()],
  })),
  ready: Array.from(ready, ({ clientId }) => clientId),
  returned,
  turn,
  lost,
});

export function decodeTables(content: Buffer): Tables {
  const snapshot: Snapshot = JSON.parse(content.toString());
  const tables = new Tables();
  const { ledger, backlogs, outbox } = tables;
  const lists = snapshot.filters.map((filter) => backlogs.listOf(filter));
  for (const [list, source, changes, first, ends] of snapshot.tracks) {
    backlogs.addTrack(new Track(lists[list] as MatchList, source, new OffsetRuns(first, ends))).changes = changes;
  }
  for (const [source, offset] of snapshot.positions) backlogs.positions.set(source, offset);
  backlogs.staged = snapshot.staged;
  for (const row of snapshot.sessions) restoreSession(tables, snapshot.filters, row);
  for (const row of snapshot.groups) restoreGroup(tables, snapshot.filters[row.subscription[0]] as string, row);
  for (const pending of snapshot.parcels) outbox.put(pending);
  for (const outboxBatch of snapshot.shipments) outbox.beginBatch(outboxBatch);
  outbox.producer = snapshot.producer;
  ledger.counts = snapshot.counts;
  ledger.dropped = snapshot.dropped;
  tables.restores.state = snapshot.restores;
  return tables;
}

function restoreSession({ sessions, backlogs }: Tables, filters: readonly string[], row: SessionRow): void {
  const [
    clientId,
    serial,
    user,
    expiryMs,
    sinceMs,
    lost,
    lastInflightSerial,
    subscriptions,
    { connection, will, shares, flights: inflightMessages, received, scans },
  ] = row;
  const session = Object.assign(new StoredSession(clientId, serial), {
    user,
    expiryMs,
    sinceMs,
    lost,
    lastInflightSerial,
    connection,
    will,
  });
  session.shares = shares && new Map(shares);
  session.inflightMessages =
    inflightMessages && new Map(inflightMessages.map((inflight) => [packetIdOf(inflight.serial), inflight]));
  session.received = received && new Map(received);
  session.scans = scans && new Map(scans.map((scan) => [scan.filter, scan]));
  session.subscriptions = subscriptions.map((each) =>
    positioned(backlogs.subscribe(session, filters[each[0]] as string, each[1]), each),
  );
  sessions.byClientId.set(clientId, session);
  if (connection !== undefined) sessions.byConnection.add(connection, session);
}

function restoreGroup(
  { groups }: Tables,
  filter: string,
  { subscription, members, ready, returned, turn, lost }: GroupRow,
): void {
  for (const row of members) {
    const member = groups.addMember({ ...row, filter }, row.isStored);
    for (const delivery of row.loans) member.deliveries.set(delivery.serial, delivery);
    if (row.seat !== undefined) groups.connect(member, row.seat);
  }
  const group = Object.assign(groups.byFilter.get(filter) as SharedGroup, { returned, turn, lost });
  for (const clientId of ready) group.ready.add(group.members.get(clientId) as Member);
  positioned(group.subscription, subscription);
}

function positioned(subscription: Subscription, row: SubscriptionRow): Subscription {
  for (const [at, track] of subscription.list.tracks.entries()) track.move(subscription, row[2 + at] ?? 0);
  return subscription;
}
