/** The snapshot of a coordinator, as JSON. It keeps every order on which a later step depends. */

import { parseJsonInSlices } from "../../../../base/algorithms/parse-json-in-slices.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { finish, mapSliced, type Sliced, scan, visitEach } from "../../../../base/scheduler/sliced.ts";
import { jsonInSlices, SavedRows, type Saving } from "../../../../core/cluster/metadata/saved-rows.ts";
import type { RestoreState } from "./backup/restores.ts";
import { CapturedSubscriptions, type SubscriptionRow } from "./captured-subscriptions.ts";
import type { Ledger } from "./ledger.ts";
import { type MatchList, type Subscription, Track } from "./match-list.ts";
import { OffsetRuns } from "./offset-runs.ts";
import type { OutboxEntry, PublishOutbox } from "./publish-outbox.ts";
import type { Member, SharedGroup } from "./shared-groups.ts";
import type { Cut, InflightMessage, Matches, OutboxBatch, Place, Scan, SharedDelivery, Will } from "./steps.ts";
import { type Connection, packetIdOf, type Share, StoredSession } from "./stored-session.ts";
import { Tables } from "./tables.ts";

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
  /** Snapshots below feature level 11 lack it. */
  readonly fences?: [ReplicaSetId, Cut][];
  readonly staged: readonly Matches[];
  readonly sessions: SessionRow[];
  readonly groups: GroupRow[];
  readonly parcels: OutboxEntry[];
  readonly shipments: OutboxBatch[];
  readonly restores: RestoreState;
}

const NO_RARE_FIELDS = {} as RareFields;

export const encodeTables = (tables: Tables): Buffer => finish(encodeTablesInSlices(tables));

/** Copies everything that steps change in place within this call, so steps may be applied during the computation. */
export function encodeTablesInSlices({ ledger, backlogs, outbox, sessions, groups, restores }: Tables): Sliced<Buffer> {
  const lists = [...backlogs.lists.values()];
  const indexes = new Map<MatchList, number>();
  const indexOf = (list: MatchList): number => indexes.get(list) as number;
  const subscriptions = new CapturedSubscriptions(indexOf);
  const tracks = Array.from(
    backlogs.tracks,
    ({ list, source, changes, offsets }) => [list, source, changes, ...offsets.row] as const,
  );
  const snapshot: Saving<Omit<Snapshot, "restores">> = {
    counts: ledger.counts,
    dropped: ledger.dropped,
    filters: SavedRows.of(lists, ({ filter }) => filter),
    tracks: SavedRows.of(tracks, ([list, ...rest]): Snapshot["tracks"][number] => [indexOf(list), ...rest]),
    positions: [...backlogs.positions],
    ...(backlogs.fences.size > 0 && { fences: [...backlogs.fences] }),
    staged: backlogs.staged,
    sessions: captureSessions([...sessions.byClientId.values()], subscriptions),
    groups: SavedRows.of(
      Array.from(
        groups.byFilter.values(),
        (group) => [subscriptions.add([group.subscription]), captureGroup(group)] as const,
      ),
      ([at, group]) => ({ subscription: subscriptions.rowsOf(at)[0] as SubscriptionRow, ...group }),
    ),
    producer: outbox.producer,
    parcels: SavedRows.of(outbox.entries.values(), (entry) => entry),
    shipments: [...outbox.batches.values()],
  };
  const { staged, done } = restores.state;
  const withPages = staged && { ...staged, pages: SavedRows.of(staged.pages, (page) => page) };
  const json = jsonInSlices({ ...snapshot, restores: { done, staged: withPages } }, 3);
  return (function* () {
    yield* scan(lists, (list) => indexes.set(list, indexes.size));
    return yield* json;
  })();
}

/** Copies columns, because the garbage collector would take longer for a row of each session than the copying does. */
function captureSessions(sessions: readonly StoredSession[], captured: CapturedSubscriptions): SavedRows<SessionRow> {
  const column = <Value>(read: (session: StoredSession) => Value): ((at: number) => Value) => {
    const values = sessions.map(read);
    return (at) => values[at] as Value;
  };
  const user = column((session) => session.user);
  const expiryMs = column((session) => session.expiryMs);
  const sinceMs = column((session) => session.sinceMs);
  const lost = column((session) => session.lost);
  const lastInflightSerial = column((session) => session.lastInflightSerial);
  const subscriptions = column((session) => captured.add(session.subscriptions));
  const rare = column(captureRare);
  return SavedRows.of(
    sessions,
    ({ clientId, serial }, at): SessionRow => [
      clientId,
      serial,
      user(at),
      expiryMs(at),
      sinceMs(at),
      lost(at),
      lastInflightSerial(at),
      captured.rowsOf(subscriptions(at)),
      rare(at),
    ],
  );
}

function captureRare({ connection, will, shares, inflightMessages, received, scans }: StoredSession): RareFields {
  if ((connection ?? will ?? shares ?? inflightMessages ?? received ?? scans) === undefined) return NO_RARE_FIELDS;
  return {
    connection: connection && { ...connection },
    will,
    shares: shares && Array.from(shares, ([filter, share]) => [filter, { ...share }]),
    flights: inflightMessages && Array.from(inflightMessages.values(), (inflight) => ({ ...inflight })),
    received: received && [...received],
    scans: scans && [...scans.values()],
  };
}

const captureGroup = ({ members, ready, returned, turn, lost }: SharedGroup): Omit<GroupRow, "subscription"> => ({
  members: Array.from(members.values(), ({ group: _group, deliveries, ...member }) => ({
    ...member,
    loans: Array.from(deliveries.values(), (delivery) => ({ ...delivery })),
  })),
  ready: Array.from(ready, ({ clientId }) => clientId),
  returned: returned.toArray(),
  turn,
  lost,
});

export const decodeTables = (content: Buffer): Tables => finish(tablesOf(JSON.parse(content.toString())));

export function* decodeTablesInSlices(content: Buffer): Sliced<Tables> {
  return yield* tablesOf((yield* parseJsonInSlices(content)) as Snapshot);
}

function* tablesOf(snapshot: Snapshot): Sliced<Tables> {
  const tables = new Tables();
  const { ledger, backlogs, outbox } = tables;
  const lists = yield* mapSliced(snapshot.filters, (filter) => backlogs.listOf(filter));
  yield* scan(snapshot.tracks, ([list, source, changes, first, ends]) => {
    backlogs.addTrack(new Track(lists[list] as MatchList, source, new OffsetRuns(first, ends))).changes = changes;
  });
  for (const [source, offset] of snapshot.positions) backlogs.positions.set(source, offset);
  for (const [source, fences] of snapshot.fences ?? []) backlogs.fences.set(source, fences);
  backlogs.staged = snapshot.staged;
  for (const row of snapshot.sessions) yield* restoreSession(tables, snapshot.filters, row);
  yield* visitEach(snapshot.groups, (row) =>
    restoreGroup(tables, snapshot.filters[row.subscription[0]] as string, row),
  );
  yield* scan(snapshot.parcels, (pending) => outbox.put(pending));
  for (const outboxBatch of snapshot.shipments) outbox.beginBatch(outboxBatch);
  outbox.producer = snapshot.producer;
  ledger.counts = snapshot.counts;
  ledger.dropped = snapshot.dropped;
  tables.restores.state = snapshot.restores;
  return tables;
}

function* restoreSession({ sessions, backlogs }: Tables, filters: readonly string[], row: SessionRow): Sliced<void> {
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
  session.scans = scans && new Map(scans.map((each) => [each.filter, each]));
  yield* scan(subscriptions, (each) =>
    session.addSubscription(positioned(backlogs.subscribe(session, filters[each[0]] as string, each[1]), each)),
  );
  sessions.byClientId.set(clientId, session);
  if (connection !== undefined) sessions.byConnection.add(connection, session);
  sessions.byDevice.add(will?.device, session);
  yield;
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
  const group = Object.assign(groups.byFilter.get(filter) as SharedGroup, { turn, lost });
  for (const place of returned) group.returned.push(place);
  for (const clientId of ready) group.ready.add(group.members.get(clientId) as Member);
  positioned(group.subscription, subscription);
}

function positioned(subscription: Subscription, row: SubscriptionRow): Subscription {
  for (const [at, track] of subscription.list.tracks.entries()) track.move(subscription, row[2 + at] ?? 0);
  return subscription;
}
