import { unreachable } from "../../../../../base/assert.ts";
import { type ReplicaSetId, replicaSetId } from "../../../../../base/ids.ts";
import type { Sliced } from "../../../../../base/scheduler/sliced.ts";
import type { Backlogs } from "../backlogs.ts";
import { type Deliveries, weightOf } from "../deliveries.ts";
import type { Ledger } from "../ledger.ts";
import type { Subscriber, Subscription } from "../match-list.ts";
import type { SessionTable } from "../session-table.ts";
import type { Member, SharedGroups } from "../shared-groups.ts";
import type { InflightMessage, Place } from "../steps.ts";
import { packetIdOf, type StoredSession } from "../stored-session.ts";
import type { RestoredPartition } from "./restore-steps.ts";
import type { RowOf, SavedCut, SavedRow } from "./saved-rows.ts";

export interface ImportTarget {
  readonly ledger: Ledger;
  readonly backlogs: Backlogs;
  readonly deliveries: Deliveries;
  readonly sessions: SessionTable;
  readonly groups: SharedGroups;
}

interface ImportRules {
  readonly mappingsVersion: number;
  /** The further subscriptions of a session are skipped. */
  readonly subscriptionsMax: number;
}

/**
 * An in-flight message without a record stays, because its client may need a PUBREL. Its host finds no message here,
 * and counts the loss.
 */
const NOWHERE: Place = { source: replicaSetId(-1), offset: -1 };

/** Placing this many subscriptions in their backlogs takes about as long as a page. */
const PLACED_PER_SLICE = 20_000;

/**
 * Adds saved sessions to tables without subscriptions. Replicas run this, so it must not fail: it skips a row that
 * contradicts earlier ones. It yields after the work of about one page.
 *
 * @returns the number of owed messages whose records are not restored
 */
export function* importRows(
  tables: ImportTarget,
  pages: readonly string[],
  partitions: readonly RestoredPartition[],
  rules: ImportRules,
): Sliced<number> {
  const { ledger } = tables;
  const { limits } = ledger;
  // A partition that the pages do not name was added after them.
  for (const { id } of partitions) tables.backlogs.positions.set(id, 0);
  const rows = new RowImport(tables, partitions, rules);
  // A full coordinator is a little above its limit.
  ledger.limits = { ...limits, sessionBytes: 2 * limits.sessionBytes };
  for (const page of pages) {
    for (const row of JSON.parse(page) as SavedRow[]) rows.add(row);
    yield;
  }
  ledger.limits = limits;
  return yield* rows.finish();
}

class RowImport {
  readonly #tables: ImportTarget;
  readonly #partitions: ReadonlyMap<string, RestoredPartition>;
  /** By their saved ids. */
  readonly #sources = new Map<number, RestoredPartition>();
  /**
   * The made-up ids under which the runs of missing partitions are added, so that a trim counts their loss for each
   * subscriber.
   */
  readonly #missing = new Set<ReplicaSetId>();
  readonly #taken = new Map<Subscription, SavedCut>();
  #session: StoredSession | undefined;
  #member: Member | undefined;
  #lastInflightSerial = 0;
  #lostInflight = 0;
  readonly #droppedBefore: number;
  readonly #rules: ImportRules;

  constructor(tables: ImportTarget, partitions: readonly RestoredPartition[], rules: ImportRules) {
    this.#rules = rules;
    this.#tables = tables;
    this.#partitions = new Map(partitions.map((each) => [`${each.savedTopicId}/${each.partition}`, each]));
    this.#droppedBefore = tables.ledger.dropped.retention ?? 0;
  }

  add(row: SavedRow): void {
    const session = this.#session;
    const member = this.#member;
    switch (row[0]) {
      case "source":
        return this.#addSource(row);
      case "session":
        return this.#addSession(row);
      case "subscription":
        return session && this.#addSubscription(session, row);
      case "scan":
        return session && this.#addScan(session, row);
      case "flight":
        return session && this.#addInflight(session, row);
      case "received":
        return session && this.#addReceived(session, row);
      case "member":
        return this.#addMember(row);
      case "loan":
        return member && this.#addSharedDelivery(member, row);
      case "group":
        return member && this.#endGroup(member, row);
      case "run":
        return this.#addRuns(row);
      default:
        return unreachable(row);
    }
  }

  *finish(): Sliced<number> {
    const { backlogs, ledger } = this.#tables;
    let placed = 0;
    for (const [subscription, cut] of this.#taken) {
      const taken = new Map(cut.map(([source, offset]) => [this.#idOf(source), offset]));
      for (const track of subscription.list.tracks)
        track.move(subscription, track.offsets.ordinalOf(taken.get(track.source) ?? 0));
      if (++placed % PLACED_PER_SLICE === 0) yield;
    }
    for (const source of this.#missing) {
      yield;
      backlogs.trim({ kind: "trim", source });
    }
    return this.#lostInflight + (ledger.dropped.retention ?? 0) - this.#droppedBefore;
  }

  #addSource([, source, topicId, partition, position]: RowOf<"source">): void {
    const restored = this.#partitions.get(`${topicId}/${partition}`);
    if (restored === undefined || this.#tables.backlogs.tracks.size > 0) return;
    this.#sources.set(source, restored);
    this.#tables.backlogs.positions.set(
      restored.id,
      position < 0 ? restored.endOffset : Math.min(position, restored.endOffset),
    );
  }

  /** A client that has connected meanwhile keeps its new session. */
  #addSession([, clientId, serial, user, expiryMs, lost, lastInflightSerial]: RowOf<"session">): void {
    const { sessions, ledger } = this.#tables;
    this.#session = undefined;
    this.#lastInflightSerial = 0;
    if (sessions.byClientId.has(clientId) || ledger.isFull) return;
    this.#session = Object.assign(sessions.create(clientId, serial), {
      user,
      expiryMs,
      lost,
      lastInflightSerial,
      sinceMs: ledger.time.latestMs,
    });
    ledger.counts.serial = Math.max(ledger.counts.serial, serial);
  }

  #addSubscription(session: StoredSession, [, filter, grant, taken]: RowOf<"subscription">): void {
    if (session.subscriptionCount >= this.#rules.subscriptionsMax) return;
    this.#tables.deliveries.subscribe(session, { filters: [[filter, grant, false]], cut: [] });
    const subscription = taken.length > 0 ? session.subscriptionOf(filter) : undefined;
    if (subscription !== undefined) this.#taken.set(subscription, taken);
  }

  /** With the version 0, the scan takes the mappings as changed. It then repeats retained messages, and misses none. */
  #addScan(session: StoredSession, [, filter, saved, after]: RowOf<"scan">): void {
    const cut = saved.flatMap(([source, offset]) => {
      const restored = this.#sources.get(source);
      return restored === undefined ? [] : [[restored.id, Math.min(offset, restored.endOffset)] as const];
    });
    if (session.subscriptionOf(filter) !== undefined)
      this.#tables.deliveries.setScan(session, filter, {
        cut,
        after: this.#sources.has(saved[0]?.[0] ?? -1) ? after : "",
        mappingsVersion: this.#rules.mappingsVersion,
      });
  }

  #addInflight(
    session: StoredSession,
    [, source, offset, serial, grants, isReleased, retainedName]: RowOf<"flight">,
  ): void {
    if (
      serial <= this.#lastInflightSerial ||
      serial > session.lastInflightSerial ||
      session.inflightMessages?.has(packetIdOf(serial))
    )
      return;
    const place = this.#placeOf(source, offset);
    const inflight: InflightMessage = {
      ...(place ?? NOWHERE),
      serial,
      grants,
      ...(isReleased && { isReleased }),
      ...(retainedName !== "" && { retainedName }),
    };
    session.inflightMessages = (session.inflightMessages ?? new Map()).set(packetIdOf(serial), inflight);
    this.#tables.ledger.counts.flights += weightOf(inflight);
    this.#lastInflightSerial = serial;
    if (place === undefined && !isReleased) this.#lostInflight += 1;
  }

  /** The message is among the restored records, so the id waits for no pending publish. */
  #addReceived(session: StoredSession, [, packetId]: RowOf<"received">): void {
    if (!session.received?.has(packetId)) this.#tables.ledger.counts.receivedIds += 1;
    session.received = (session.received ?? new Map()).set(packetId, 0);
  }

  /**
   * The coordinator of the session was saved at another moment, so epochs and the serials of shared deliveries begin
   * again.
   */
  #addMember([, filter, clientId, session]: RowOf<"member">): void {
    const { groups, ledger } = this.#tables;
    const isSkipped = groups.byFilter.get(filter)?.members.has(clientId) || ledger.isFull;
    this.#member = isSkipped ? undefined : groups.addMember({ filter, clientId, session, epoch: 0 }, true);
  }

  #addSharedDelivery({ group, deliveries }: Member, [, source, offset, isClaimed]: RowOf<"loan">): void {
    const { ledger } = this.#tables;
    const place = this.#placeOf(source, offset);
    if (place === undefined) return this.#lose([group], 1, group.filter);
    const serial = ledger.nextSerial();
    if (isClaimed) deliveries.set(serial, { ...place, serial, isClaimed });
    else group.returned.push(place);
    ledger.counts.flights += 1;
  }

  #endGroup({ group }: Member, [, lost, taken]: RowOf<"group">): void {
    group.lost += lost;
    this.#taken.set(group.subscription, taken);
  }

  /** No run may reach beyond the position: the feed appends from there, and later offsets belong to other records. */
  #addRuns([, filter, saved, all]: RowOf<"run">): void {
    const { backlogs } = this.#tables;
    const source = this.#idOf(saved);
    const list = backlogs.lists.get(filter);
    if (list === undefined) return;
    if (source < 0) this.#missing.add(source);
    const next = backlogs.positions.get(source) ?? Number.MAX_SAFE_INTEGER;
    const known = list.trackOf(source)?.offsets;
    const runs: number[] = [];
    let end = known === undefined ? 0 : known.offsetAt(known.end - 1) + 1;
    let beyond = 0;
    for (const [offset, count] of all) {
      if (offset < end) continue;
      end = offset + count;
      if (offset < next) runs.push(offset, Math.min(end, next) - offset);
      beyond += Math.max(0, end - Math.max(offset, next));
    }
    if (runs.length > 0) backlogs.match({ kind: "match", source, part: 0, matches: [[filter, runs]], next });
    if (beyond > 0)
      this.#lose(
        Array.from(list.all, ({ subscriber }) => subscriber),
        beyond,
        filter,
      );
  }

  #lose(subscribers: readonly Subscriber[], count: number, filter: string): void {
    for (const subscriber of subscribers) subscriber.lost += count;
    this.#tables.ledger.drop("retention", count * subscribers.length, { filter });
  }

  #idOf(source: number): ReplicaSetId {
    return this.#sources.get(source)?.id ?? replicaSetId(-1 - source);
  }

  #placeOf(source: number, offset: number): Place | undefined {
    const restored = this.#sources.get(source);
    return restored === undefined || offset >= restored.endOffset ? undefined : { source: restored.id, offset };
  }
}
