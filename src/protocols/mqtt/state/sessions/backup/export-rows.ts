import type { Sliced } from "../../../../../base/scheduler/sliced.ts";
import type { Subscription, Track } from "../match-list.ts";
import type { SharedGroup } from "../shared-groups.ts";
import type { Scan } from "../steps.ts";
import type { StoredSession } from "../stored-session.ts";
import type { Tables } from "../tables.ts";
import { type RowOf, type SavedCut, type SavedRow, savedLimits } from "./saved-rows.ts";

interface Layout {
  readonly sources: readonly RowOf<"source">[];
  readonly mappingsVersion: number;
}

const RUNS_PER_ROW = 2_000;

/**
 * Returns the state that would remain if all connections ended, without wills and the outbox. Empty if nothing would
 * remain. The tables must not change meanwhile.
 */
export function* exportRows(
  tables: Tables,
  sources: readonly RowOf<"source">[],
  mappingsVersion = 0,
): Sliced<string[]> {
  if (persistentIn(tables) === 0) return [];
  const pages: string[] = [];
  let [rows, bytes]: [string[], number] = [[], 0];
  for (const row of rowsOf(tables, { sources, mappingsVersion })) {
    if (bytes >= savedLimits.pageBytes) {
      pages.push(`[${rows.join()}]`);
      [rows, bytes] = [[], 0];
    }
    const json = JSON.stringify(row);
    rows.push(json);
    bytes += Buffer.byteLength(json) + 1;
    yield;
  }
  return [...pages, `[${rows.join()}]`];
}

export function persistentSessionsIn({ sessions }: Tables): number {
  let count = 0;
  for (const { expiryMs } of sessions.byClientId.values()) if (expiryMs > 0) count += 1;
  return count;
}

/** Returns the number of persistent sessions and shared groups. */
export const persistentIn = (tables: Tables): number => persistentSessionsIn(tables) + tables.groups.byFilter.size;

function* rowsOf({ sessions, groups, backlogs }: Tables, layout: Layout): Generator<SavedRow> {
  yield* layout.sources;
  for (const session of sessions.byClientId.values()) if (session.expiryMs > 0) yield* sessionRows(session, layout);
  for (const group of groups.byFilter.values()) yield* groupRows(group);
  for (const track of backlogs.tracks) yield* runRows(track);
}

function* sessionRows(session: StoredSession, layout: Layout): Generator<SavedRow> {
  yield [
    "session",
    session.clientId,
    session.serial,
    session.user,
    session.expiryMs,
    session.lost,
    session.lastInflightSerial,
  ];
  for (const subscription of session.subscriptions)
    yield ["subscription", subscription.list.filter, subscription.grant, takenBy(subscription)];
  for (const [filter, { grant }] of session.shares ?? []) yield ["subscription", filter, grant, []];
  for (const scan of session.scans?.values() ?? []) yield scanRow(scan, layout);
  for (const {
    source,
    offset,
    serial,
    grants,
    isReleased = false,
    retainedName = "",
  } of session.inflightMessages?.values() ?? [])
    yield ["flight", source, offset, serial, grants, isReleased, retainedName];
  for (const packetId of session.received?.keys() ?? []) yield ["received", packetId];
}

/** Newer mappings may have moved messages past a scan, so the saved one visits all sources. */
function scanRow({ filter, cut, after, mappingsVersion }: Scan, layout: Layout): RowOf<"scan"> {
  if (mappingsVersion >= layout.mappingsVersion) return ["scan", filter, cut, after];
  const offsets = new Map<number, number>(cut);
  return ["scan", filter, layout.sources.map(([, source]) => [source, offsets.get(source) ?? 0]), ""];
}

function* groupRows({ filter, members, returned, lost, subscription }: SharedGroup): Generator<SavedRow> {
  const stored = [...members.values()].filter(({ isStored }) => isStored);
  if (stored.length === 0) return;
  for (const { clientId, session, deliveries } of stored) {
    yield ["member", filter, clientId, session];
    for (const { source, offset, isClaimed } of deliveries.values())
      if (isClaimed) yield ["loan", source, offset, true];
  }
  const unclaimed = [...members.values()].flatMap(({ deliveries }) =>
    [...deliveries.values()].filter(({ isClaimed }) => !isClaimed),
  );
  for (const { source, offset } of [...unclaimed.sort((a, b) => a.serial - b.serial), ...returned.toArray()])
    yield ["loan", source, offset, false];
  yield ["group", lost, takenBy(subscription)];
}

function* runRows({ list, source, offsets }: Track): Generator<SavedRow> {
  const [first, ends] = offsets.row;
  const runs: [number, number][] = [];
  for (let at = 0; at < ends.length; at += 2) {
    const count = (ends[at] as number) - (ends[at - 2] ?? first);
    if (runs.push([(ends[at + 1] as number) - count, count]) === RUNS_PER_ROW || at === ends.length - 2)
      yield ["run", list.filter, source, runs.splice(0)];
  }
}

const takenBy = (subscription: Subscription): SavedCut =>
  subscription.list.tracks.flatMap(({ source, offsets, positions }) => {
    const ordinal = positions?.get(subscription);
    return ordinal === undefined ? [] : [[source, offsets.offsetAt(ordinal - 1) + 1] as const];
  });
