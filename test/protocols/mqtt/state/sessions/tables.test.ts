import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReplicaSetId } from "../../../../../src/base/ids.ts";
import { finish } from "../../../../../src/base/scheduler/sliced.ts";
import type { CoordinatorLimits } from "../../../../../src/protocols/mqtt/state/sessions/ledger.ts";
import { Track } from "../../../../../src/protocols/mqtt/state/sessions/match-list.ts";
import type { HostRequest, Step } from "../../../../../src/protocols/mqtt/state/sessions/steps.ts";
import { packetIdOf } from "../../../../../src/protocols/mqtt/state/sessions/stored-session.ts";
import { Tables } from "../../../../../src/protocols/mqtt/state/sessions/tables.ts";
import {
  decodeTables,
  encodeTables,
  encodeTablesInSlices,
} from "../../../../../src/protocols/mqtt/state/sessions/tables-snapshot.ts";
import * as fc from "../../../../support/fast-check.ts";

const SOURCE = 1 as ReplicaSetId;
const PENDING_PUBLISH = { name: "n", record: "AAAA" };

/** Applies each step also to a replica that restores its snapshot first, and compares the two. */
class Replicas {
  readonly tables = new Tables();
  readonly #offsets = new Map<number, number>();
  #lastConnectionId = 0;

  constructor(limits: Partial<CoordinatorLimits> = {}) {
    this.tables.ledger.limits = { ...this.tables.ledger.limits, ...limits };
  }

  apply(step: Step) {
    const { limits, time } = this.tables.ledger;
    const before = encodeTables(this.tables);
    const captured = encodeTablesInSlices(this.tables);
    const restored = decodeTables(before);
    Object.assign(restored.ledger, { limits, time });
    const refusal = this.tables.apply(structuredClone(step));
    assert.equal(finish(captured).toString(), before.toString(), "a step does not change a snapshot in progress");
    assert.equal(restored.apply(step), refusal);
    assert.equal(encodeTables(restored).toString(), encodeTables(this.tables).toString());
    return refusal;
  }

  session(clientId: string) {
    return this.tables.sessions.byClientId.get(clientId);
  }

  newConnectionId() {
    return { host: `${this.#lastConnectionId % 2}:x`, seat: ++this.#lastConnectionId };
  }

  connect(clientId: string, more: Partial<HostRequest & { kind: "connect" }> = {}) {
    return this.apply({
      kind: "connect",
      clientId,
      user: "",
      cleanStart: false,
      expiryMs: 1_000,
      window: 3,
      ...more,
      ...this.newConnectionId(),
    });
  }

  ask(clientId: string, request: HostRequest) {
    const { host = "", seat: connectionId = 0 } = this.session(clientId)?.connection ?? {};
    return this.apply({ ...request, host, seat: connectionId });
  }

  /** Creates a session that is offline. */
  subscribed(clientId: string, filter: string, grant = 1): void {
    this.connect(clientId);
    this.ask(clientId, { kind: "subscribe", filters: [[filter, grant, false]], cut: [] });
    this.ask(clientId, { kind: "disconnect", sendsWill: false });
  }

  /** Returns the first offset. */
  match(filters: readonly string[], { source = SOURCE, count = 1, gap = 0 } = {}): number {
    const offset = (this.#offsets.get(source) ?? 0) + gap;
    this.#offsets.set(source, offset + count);
    this.apply({
      kind: "match",
      source,
      part: 0,
      matches: filters.map((filter) => [filter, [offset, count]]),
      next: offset + count,
    });
    return offset;
  }

  /** Acknowledges up to `count` in-flight messages, one at a time. */
  take(clientId: string, count = Number.POSITIVE_INFINITY) {
    const taken = [];
    while (taken.length < count && this.session(clientId)?.isOnline) {
      const [inflight] = this.session(clientId)?.inflightMessages?.values() ?? [];
      if (inflight === undefined) break;
      taken.push(inflight);
      this.ask(clientId, { kind: "acknowledge", released: [], finished: [inflight.serial], lost: [] });
    }
    return taken;
  }

  backlogOf(clientId: string): number[] {
    this.connect(clientId);
    return this.take(clientId).map(({ offset }) => offset);
  }
}

const CLIENTS = ["a", "b", "c"];
const FILTERS = ["f", "g", "$share/s/f"];

function forRandomSteps(run: (steps: readonly [choice: number, clientId: string, n: number][]) => void): Promise<void> {
  const step = fc.tuple(fc.noBias(fc.nat(999)), fc.constantFrom(...CLIENTS), fc.noBias(fc.nat(209)));
  return fc.assert(fc.property(fc.array(step, { minLength: 120, maxLength: 120 }), run), {
    seed: 54,
    numRuns: process.env["TEST_THOROUGH"] ? 1_000 : 20,
    endOnFailure: true,
  });
}

test("a session gets each message of its subscriptions once and in the order of its source, however they overlap", () =>
  forRandomSteps((steps) => {
    const replicas = new Replicas();
    const owed = new Map<string, number[]>();
    const take = (clientId: string, count?: number) => {
      for (const { source, offset } of replicas.take(clientId, count))
        assert.equal(offset, owed.get(clientId + source)?.shift());
    };
    for (const [choice, clientId, n] of steps) {
      const kind = choice % 8;
      if (kind === 0) replicas.connect(clientId, { window: 1 + (n % 4) });
      else if (kind === 1) replicas.ask(clientId, { kind: "disconnect", sendsWill: false });
      else if (kind === 2)
        replicas.ask(clientId, { kind: "subscribe", filters: [[n % 2 ? "f" : "g", 1, false]], cut: [] });
      else if (kind <= 4) take(clientId, n % 5);
      else {
        const [filters = [], source] = [[["f"], ["g"], ["f", "g"]][n % 3], (1 + (n % 2)) as ReplicaSetId];
        const offset = replicas.match(filters, { source, count: 2, gap: n % 5 === 0 ? 3 : 0 });
        const readers = CLIENTS.filter((each) =>
          filters.some((filter) => replicas.session(each)?.subscriptionOf(filter)),
        );
        for (const each of readers) owed.getOrInsert(each + source, []).push(offset, offset + 1);
      }
    }
    for (const clientId of CLIENTS) {
      replicas.connect(clientId);
      take(clientId);
    }
    assert.deepEqual([[...owed.values()].flat(), replicas.tables.ledger.dropped], [[], {}]);
  }));

test("after any steps at the limits, a restored replica agrees, and the end of all sessions frees everything", () =>
  forRandomSteps((steps) => {
    const replicas = new Replicas({
      backlogRuns: 5,
      flights: 6,
      receivedIds: 3,
      outboxBytes: 900,
      sessionBytes: 2_500,
    });
    const { groups, outbox, ledger, backlogs } = replicas.tables;
    const group = "$share/s/f";
    for (const [at, [choice, clientId, n]] of steps.entries()) {
      const [filter, isOdd, member] = [
        FILTERS[n % 3] as string,
        n % 2 === 1,
        groups.byFilter.get(group)?.members.get(clientId),
      ];
      const [connectionId, deliveries] = [
        member?.seat ?? replicas.newConnectionId(),
        [...(member?.deliveries.values() ?? [])].slice(0, n % 3),
      ];
      const connect = () =>
        replicas.connect(clientId, {
          cleanStart: n % 7 === 0,
          expiryMs: (n % 5) * 20,
          will: isOdd ? { ...PENDING_PUBLISH, delayMs: n % 3 } : undefined,
        });
      const match = () =>
        replicas.match(FILTERS.slice(n % 3), { source: (1 + (n % 2)) as ReplicaSetId, count: 3, gap: n % 5 });
      const subscribe = () =>
        replicas.ask(clientId, { kind: "subscribe", filters: [[filter, n % 2, n % 5 === 0]], cut: [[SOURCE, 0]] });
      const scan = replicas.session(clientId)?.scans?.get(filter)?.serial ?? 0;
      const actions = [
        ...[connect, connect, match, match, match, subscribe, subscribe, () => replicas.take(clientId, n % 4)],
        () => replicas.ask(clientId, { kind: "disconnect", sendsWill: isOdd }),
        () => replicas.ask(clientId, { kind: "unsubscribe", filters: [filter] }),
        () =>
          replicas.ask(clientId, {
            kind: "page",
            filter,
            scan,
            source: SOURCE,
            found: [["r", 0]],
            rest: { cut: isOdd ? [[SOURCE, 0]] : [], after: "r", mappingsVersion: 0 },
          }),
        () =>
          replicas.ask(
            clientId,
            isOdd
              ? { kind: "receive", packetId: 1 + (n % 3), parcel: PENDING_PUBLISH }
              : { kind: "release", packetId: 1 + (n % 3) },
          ),
        () => replicas.ask(clientId, { kind: "adopt", filter: group, loans: deliveries }),
        () =>
          replicas.apply({
            kind: "join",
            filter: group,
            clientId,
            session: n % 2,
            epoch: at,
            isStored: isOdd,
            window: 2,
            cut: [],
            ...replicas.newConnectionId(),
          }),
        () =>
          replicas.apply({
            kind: isOdd ? "claim" : "settle",
            loans: deliveries.map(({ serial }) => serial),
            ...connectionId,
          }),
        () =>
          replicas.apply(
            n % 5 === 0 ? { kind: "abandon", host: `${n % 2}:x` } : { kind: "leave", stays: isOdd, ...connectionId },
          ),
        () =>
          replicas.apply(
            isOdd
              ? { kind: "expire", clientIds: CLIENTS }
              : { kind: "trim", source: SOURCE, before: n % 7 === 0 ? undefined : at >>> 2 },
          ),
        () =>
          replicas.apply({
            kind: "shipped",
            parcels: [...outbox.entries.keys()].slice(0, 2),
            ...(isOdd && { failure: "refused" }),
          }),
      ];
      replicas.tables.apply({ kind: "time", earliestMs: at, latestMs: at });
      actions[choice % actions.length]?.();
    }
    for (const host of ["0:x", "1:x"]) replicas.apply({ kind: "abandon", host });
    for (const clientId of CLIENTS) replicas.apply({ kind: "delete", clientId });
    for (const { clientId, session, epoch } of groups.byFilter.get(group)?.members.values() ?? [])
      replicas.apply({ kind: "expel", filter: group, clientId, session, epoch });
    replicas.apply({ kind: "shipped", parcels: [...outbox.entries.keys()] });
    const { serial: _serial, ...counts } = ledger.counts;
    assert.deepEqual(
      new Set([...Object.values(counts), backlogs.lists.size, backlogs.tracks.size, groups.byFilter.size]),
      new Set([0]),
    );
  }));

test("at the limit of the backlogs, only the longest loses its oldest messages, and each is counted", () => {
  const replicas = new Replicas({ backlogRuns: 10 });
  replicas.subscribed("device", "f");
  replicas.subscribed("hoarder", "g");
  const short = [replicas.match(["f"]), replicas.match(["f"], { gap: 1 })];
  const long = Array.from({ length: 9 }, () => replicas.match(["g"], { gap: 1 }));
  assert.deepEqual([replicas.backlogOf("device"), replicas.backlogOf("hoarder")], [short, long.slice(2)]);
  assert.deepEqual([replicas.session("hoarder")?.lost, replicas.tables.ledger.dropped], [2, { backlog_limit: 2 }]);
});

test("retention counts for each session only the messages that it has not taken, and none for QoS 0 while offline", () => {
  const replicas = new Replicas();
  replicas.subscribed("early", "f");
  replicas.subscribed("zero", "f", 0);
  replicas.match(["f"], { count: 4 });
  replicas.subscribed("late", "f");
  replicas.match(["f"], { count: 3, gap: 1 });
  replicas.apply({ kind: "trim", source: SOURCE, before: 6 });
  const outcomes = ["early", "late", "zero"].map((clientId) => [
    replicas.session(clientId)?.lost,
    ...replicas.backlogOf(clientId),
  ]);
  assert.deepEqual(outcomes, [[5, 6, 7], [1, 6, 7], [0]]);
});

test("the parts of a match take effect together, and those of a failed leader never", () => {
  const replicas = new Replicas();
  replicas.subscribed("a", "f");
  const first: Step = { kind: "match", source: SOURCE, part: 0, matches: [["f", [0, 1]]] };
  replicas.apply(first);
  assert.deepEqual(replicas.backlogOf("a"), []);
  replicas.apply(first);
  replicas.apply({ kind: "match", source: SOURCE, part: 1, matches: [], next: 1 });
  assert.deepEqual(replicas.backlogOf("a"), [0]);
});

test("packet ids wrap around those in use, and a repeated acknowledgement does not end the next use of its id", () => {
  const replicas = new Replicas();
  replicas.subscribed("a", "f");
  replicas.connect("a");
  replicas.match(["f"], { count: 2 });
  const second: HostRequest = { kind: "acknowledge", released: [], finished: [2], lost: [] };
  replicas.ask("a", second);
  Object.assign(replicas.session("a") ?? {}, { lastInflightSerial: 0x7ffe });
  replicas.match(["f"], { count: 2 });
  replicas.ask("a", second);
  assert.deepEqual(
    replicas.take("a").map(({ serial }) => packetIdOf(serial)),
    [1, 0x7fff, 2],
  );
});

test("no message overtakes one that a full outbox has refused", () => {
  const replicas = new Replicas({ outboxBytes: 1 });
  const receive = (packetId: number) => replicas.ask("a", { kind: "receive", packetId, parcel: PENDING_PUBLISH });
  replicas.connect("a");
  assert.deepEqual([receive(1), receive(1), receive(2)], [undefined, undefined, "full"]);
  replicas.apply({ kind: "shipped", parcels: [...replicas.tables.outbox.entries.keys()] });
  assert.equal(receive(3), "full");
  replicas.connect("a");
  assert.equal(receive(2), undefined);
});

test("a batch takes the messages of its own log entry, but no repeated or refused one", () => {
  const { tables } = new Replicas();
  const connection = { host: "1:x", seat: 1 };
  const applyEntry = (packetIds: number[], receives: number[], epoch: number) => {
    tables.apply({ kind: "time", earliestMs: 0, latestMs: 0 });
    tables.apply({ kind: "receive", packetId: 9, parcel: PENDING_PUBLISH, ...connection, seat: 2 });
    for (const packetId of packetIds)
      tables.apply({ kind: "receive", packetId, parcel: PENDING_PUBLISH, ...connection });
    tables.apply({ kind: "ship", source: SOURCE, parcels: [], receives, producerId: 1, epoch });
    const parcels = tables.outbox.batches.get(SOURCE)?.parcels;
    const shipped = parcels?.map((serial) => tables.outbox.entries.get(serial)?.packetId);
    tables.apply({ kind: "shipped", source: SOURCE, parcels: parcels ?? [] });
    return shipped;
  };
  tables.apply({ kind: "connect", clientId: "a", user: "", cleanStart: false, expiryMs: 1, window: 1, ...connection });
  assert.deepEqual(applyEntry([1, 1, 2, 3], [0, 1, 2, 3], 1), [1, 2]);
  assert.deepEqual(applyEntry([3, 4], [1, 2], 2), [4]);
  assert.equal(applyEntry([4], [0, 1], 3), undefined);
});

test("each message of a joined step has its own place for the step ship, also if it is refused or repeated", () => {
  const tables = new Tables();
  const connection = { host: "1:a", seat: 1 };
  const message = (packetId: number) => ({ packetId, parcel: PENDING_PUBLISH });
  tables.apply({ kind: "connect", clientId: "a", user: "", cleanStart: false, expiryMs: 1, window: 1, ...connection });
  assert.equal(tables.apply({ kind: "receive", ...message(8), more: [message(9)], ...connection, seat: 2 }), "no seat");
  tables.apply({ kind: "receive", ...message(1), more: [1, 2, 3].map(message), ...connection });
  tables.apply({ kind: "ship", source: SOURCE, parcels: [], receives: [1, 2, 3, 4], producerId: 1, epoch: 1 });
  const { batches, entries } = tables.outbox;
  const shipped = batches.get(SOURCE)?.parcels.map((serial) => entries.get(serial)?.packetId);
  assert.deepEqual([shipped, entries.size], [[1, 2], 3]);
});

test("a full coordinator refuses only new persistent sessions", () => {
  const replicas = new Replicas({ sessionBytes: 200 });
  replicas.subscribed("a", "f");
  assert.deepEqual(
    [replicas.connect("b"), replicas.connect("a"), replicas.connect("c", { expiryMs: 0 })],
    ["full", undefined, undefined],
  );
});

test("each level of a filter with wildcards counts towards the size of a coordinator", () => {
  const replicas = new Replicas({ sessionBytes: 3_000 });
  replicas.subscribed("a", `${"/".repeat(63)}+`);
  assert.equal(replicas.connect("b"), "full");
});

test("a client that hoards packet ids leaves others their share", () => {
  const replicas = new Replicas({ receivedIds: 3, receivedIdsWhenShort: 2 });
  const accepted = (clientId: string) =>
    [1, 2, 3, 4].filter((packetId) => !replicas.ask(clientId, { kind: "receive", packetId, parcel: PENDING_PUBLISH }))
      .length;
  for (const clientId of CLIENTS) replicas.connect(clientId);
  assert.deepEqual(CLIENTS.map(accepted), [3, 2, 2]);
});

test("the members of a failed host return their messages ahead of earlier ones, and each message moves once", (t) => {
  const replicas = new Replicas();
  const filter = "$share/s/f";
  const join = (clientId: string, host: string, seat: number, window: number) =>
    replicas.apply({
      kind: "join",
      host,
      seat,
      filter,
      clientId,
      session: 1,
      epoch: 1,
      isStored: true,
      window,
      cut: [],
    });
  for (const seat of [1, 2, 3]) join(`c${seat}`, "1:x", seat, 2);
  replicas.apply({ kind: "match", source: SOURCE, part: 0, matches: [[filter, [0, 7]]], next: 7 });
  const { members, returned } = replicas.tables.groups.byFilter.get(filter) ?? assert.fail();
  const moves = t.mock.method(returned, "unshift");

  replicas.apply({ kind: "abandon", host: "1:x" });
  join("next", "2:x", 1, 10);

  assert.equal(moves.mock.callCount(), 6);
  assert.deepEqual(
    Array.from(members.get("next")?.deliveries.values() ?? [], ({ offset }) => offset),
    [2, 5, 1, 4, 0, 3, 6],
  );
});

test("a large session takes overlapping, trimmed and unsubscribed backlogs alike on all replicas", () => {
  const replicas = new Replicas();
  const other = 2 as ReplicaSetId;
  replicas.connect("hub", { window: 1 });
  const filters = Array.from({ length: 1_010 }, (_, at) => [`f${at}`, 16 * at + 1, false] as const);
  replicas.ask("hub", { kind: "subscribe", filters, cut: [] });
  replicas.match(["f9"], { source: other, count: 2 });
  for (const matching of [["f5"], ["f7"], ["f3", "f2"], ["f4"], ["f5"]]) replicas.match(matching);
  replicas.apply({ kind: "trim", source: SOURCE, before: 2 });
  replicas.ask("hub", { kind: "unsubscribe", filters: ["f4"] });
  assert.deepEqual(
    replicas.take("hub").map(({ source, offset, grants }) => `${source}/${offset} ${grants.map((each) => each >> 4)}`),
    ["2/0 9", "2/1 9", "1/2 2,3", "1/4 5"],
  );
});

test("the work for the backlog of a large session grows with its messages, and not with its subscriptions", (t) => {
  const tables = new Tables();
  const id = { host: "1:x", seat: 1 };
  const names = Array.from({ length: 2_000 }, (_, at) => `f${at}`);
  tables.apply({ kind: "connect", clientId: "hub", user: "", cleanStart: false, expiryMs: 1, window: 1, ...id });
  tables.apply({ kind: "subscribe", filters: names.map((name) => [name, 1, false]), cut: [], ...id });
  const matches = names.map((name, at) => [name, [at, 1]] as const);
  tables.apply({ kind: "match", source: SOURCE, part: 0, matches, next: names.length });
  const looks = t.mock.method(Track.prototype, "positionOf");
  for (let serial = 1; serial <= 20; serial++)
    tables.apply({ kind: "acknowledge", released: [], finished: [serial], lost: [], ...id });
  assert.equal(tables.sessions.byClientId.get("hub")?.lastInflightSerial, 21);
  assert.ok(looks.mock.callCount() <= 200, `${looks.mock.callCount()} looks at a backlog`);
});

test("the end of a scan binds the backlog of a large session, although retained messages fill its window", () => {
  for (const count of [1_000, 1_001]) {
    const [tables, id] = [new Tables(), { host: "1:x", seat: 1 }];
    tables.apply({ kind: "connect", ...id, clientId: "hub", user: "", cleanStart: false, expiryMs: 1_000, window: 1 });
    const filters = Array.from({ length: count }, (_, at) => [`n${at}`, 1, at === 0] as const);
    tables.apply({ kind: "subscribe", ...id, filters, cut: [[SOURCE, 1]] });
    tables.apply({ kind: "match", source: SOURCE, part: 0, matches: [["n1", [1, 2]]], next: 3 });
    const session = tables.sessions.byClientId.get("hub");
    const [scan, rest] = [session?.scans?.get("n0")?.serial ?? 0, { cut: [], after: "", mappingsVersion: 0 }];
    tables.apply({ kind: "page", ...id, filter: "n0", scan, source: SOURCE, found: [["n0", 0]], rest });
    const offsets = Array.from(session?.inflightMessages?.values() ?? [], ({ offset }) => offset);
    assert.deepEqual(offsets, count > 1_000 ? [0, 1] : [0]);
  }
});
