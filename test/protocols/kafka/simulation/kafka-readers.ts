/** Programs that read with Kafka consumers. */

import type { Stored } from "../../../simulation/checkers/ledger/key-ledger.ts";
import type { Guarantee, Reading } from "../../../simulation/checkers/ledger/reading.ts";
import type { Place, Sent } from "../../../simulation/checkers/ledger/sent.ts";
import { type Cast, happens, type Role, type SocketRoleLife, type Stage } from "../../../simulation/run/stage/stage.ts";
import { EARLIEST, Fetcher, type FetchOptions, LATEST } from "./fetcher.ts";
import { GroupConsumer, type GroupOptions } from "./group-consumer.ts";
import { historyOf, type Seen } from "./kafka-history.ts";
import { SimKafka } from "./sim-kafka.ts";
import { Transactor } from "./transactor.ts";

export const EFFECTS = "kafka-output";
/** `--timeout-ms` of the console consumer. */
const SILENCE_MS_MAX = 10_000;

const IN_ORDER: Guarantee = { delivery: "at least once", order: "key" };

export type GroupPlan = Omit<GroupOptions, "reset"> & {
  /** The name under which its records are counted. */
  readonly figure: string;
  /** A group that begins late is new in a topic that has grown. */
  readonly delayMs: number;
};

const twice = (name: string, withoutQuire: (life: SocketRoleLife, number: number) => Promise<void>) =>
  Object.fromEntries(
    [1, 2].map((at): [string, Role] => [`${name}${at}`, { withoutQuire: (life) => withoutQuire(life, at) }]),
  );

/** Returns a function that waits for the time at which a group begins. */
function beginning({ delayMs }: GroupPlan): (life: SocketRoleLife) => Promise<void> {
  let beginMs: number | undefined;
  return async ({ stage, pause }) => {
    beginMs ??= stage.world.nowMs + delayMs;
    while (stage.world.nowMs < beginMs && !stage.areFaultsOver) await pause(250);
  };
}

/** Handles records slowly, so that the parents have a backlog. */
async function handle(life: SocketRoleLife, reading: Reading, records: readonly Seen[], figure: string): Promise<void> {
  for (const { value } of records) {
    reading.start(value);
    if (!life.stage.areFaultsOver) await life.pause(life.random.between(0, 30));
    reading.finish(value);
    life.stage.count(figure);
  }
}

/** Two members that begin at the first record. They leave now and then, and some vanish without a word. */
export function group(stage: Stage, plan: GroupPlan): Cast {
  const reading = stage.ledger.reading(plan.groupId, IN_ORDER);
  const begin = beginning(plan);
  const member = async (life: SocketRoleLife): Promise<void> => {
    await begin(life);
    using consumer = await GroupConsumer.start(life, { ...plan, reset: EARLIEST });
    while (life.isOn() && !happens(life, 80))
      await handle(life, reading, (await consumer.poll())?.records ?? [], plan.figure);
    if (!happens(life, 5)) await consumer.leave();
  };
  return { readers: twice(plan.groupId, member) };
}

/** Each run has a new group, and commits nothing. The last one reads a healthy cluster, and must not stall. */
export function consoleConsumer(stage: Stage, plan: GroupPlan): Cast {
  let hasLastRun = false;
  const withoutQuire = async (life: SocketRoleLife): Promise<void> => {
    const isLast = stage.stored !== undefined;
    const reading = stage.ledger.reading(plan.groupId, IN_ORDER);
    hasLastRun = isLast;
    using consumer = await GroupConsumer.start(life, { ...plan, groupId: life.name, reset: EARLIEST });
    let lastMs = Number.POSITIVE_INFINITY;
    while (life.isOn() && isLast === (stage.stored !== undefined) && !happens(life, 60)) {
      const { records = [] } = (await consumer.poll()) ?? {};
      if (!records.some(({ value }) => !reading.started.has(value))) continue;
      const silentMs = Math.round(stage.world.nowMs - lastMs);
      if (isLast && silentMs > SILENCE_MS_MAX)
        historyOf(stage).complain("a reader without commits does not stall", life.name, `${silentMs} ms of silence`);
      await handle(life, reading, records, plan.figure);
      lastMs = stage.world.nowMs;
    }
    if (!happens(life, 3)) await consumer.leave();
  };
  return {
    readers: { [plan.groupId]: { withoutQuire } },
    goals: () => [["the console consumer begins again", () => (hasLastRun ? [] : ["it has not"])]],
  };
}

/** Each run has a new group, which begins at the end. */
export function groupAtLatest(stage: Stage, plan: GroupPlan): Cast {
  const begin = beginning(plan);
  const withoutQuire = async (life: SocketRoleLife): Promise<void> => {
    await begin(life);
    const resets = new Set<number>();
    const known = new Set<number>();
    // As in Kafka, a member that gets a partition again before its first commit there skips to the end once more.
    const skips: Place[] = [];
    const onPosition: NonNullable<GroupOptions["onPosition"]> = (place, { isReset, isForgotten }) => {
      if (isReset && (isForgotten || known.has(place.partition))) skips.push(place);
      if (isReset) resets.add(place.partition);
      known.add(place.partition);
    };
    const reading = stage.ledger.reading(plan.groupId, {
      ...IN_ORDER,
      mayMiss: (sent) => isBefore(stage, sent, skips),
    });
    reading.beginsAtEnd();
    let begunMs = Number.POSITIVE_INFINITY;
    // The partitions begin at slightly different times, and before an open transaction.
    const isFromBefore = ({ partition, value }: Seen): boolean =>
      resets.has(partition) && (stage.ledger.byValue.get(value)?.sentMs ?? begunMs) < begunMs;
    using consumer = await GroupConsumer.start(life, { ...plan, groupId: life.name, reset: LATEST, onPosition });
    while (life.isOn() && !happens(life, 150)) {
      const { records = [] } = (await consumer.poll()) ?? {};
      if (consumer.isReading) {
        begunMs = Math.min(begunMs, stage.world.nowMs);
        reading.hasBegun();
      }
      await handle(
        life,
        reading,
        records.filter((record) => !isFromBefore(record)),
        plan.figure,
      );
    }
    await consumer.leave();
  };
  return { readers: { [plan.groupId]: { withoutQuire } } };
}

const copiesByLog = new WeakMap<readonly Stored[], ReadonlyMap<string, Stored[]>>();

/** Whether a copy of a record lies before one of the places, or may do so. */
function isBefore({ stored }: Stage, { value }: Sent, places: readonly Place[]): boolean {
  if (places.length === 0 || stored === undefined) return places.length > 0;
  const copies = copiesByLog.get(stored) ?? Map.groupBy(stored, (record) => record.value);
  copiesByLog.set(stored, copies);
  return (copies.get(value) ?? []).some((copy) =>
    places.some(({ partition, offset }) => copy.partition === partition && copy.offset < offset),
  );
}

export interface AssignedPlan extends FetchOptions {
  readonly name: string;
  readonly figure: string;
  readonly start: "earliest" | "latest" | "time";
}

/** A consumer without a group. It reads all partitions in its metadata, from `start` after each restart. */
export function assignedReader(stage: Stage, plan: AssignedPlan): Cast {
  const { name, figure, start, isCommitted } = plan;
  let fetcher: Fetcher | undefined;
  const withoutQuire = async (life: SocketRoleLife): Promise<void> => {
    const starts: Place[] = [];
    const mayMiss = (sent: Sent): boolean => start !== "earliest" && isBefore(stage, sent, starts);
    // Records that are not committed may be refused later, so only the history judges them.
    const reading = isCommitted
      ? stage.ledger.reading(name, { order: "partition", delivery: "exactly once", mayMiss })
      : undefined;
    const timeMs = Math.floor(life.process.clock.wallMs() - life.random.between(0, 5_000));
    const timestamp = { earliest: EARLIEST, latest: LATEST, time: timeMs }[start];
    using kafka = new SimKafka(life, { clientId: name, metadataAgeMs: 3_000 });
    fetcher = new Fetcher(kafka, plan);
    while (life.isOn() && !happens(life, 60)) {
      for (let partition = 0; partition < kafka.partitions; partition++) {
        const offset = fetcher.positions.has(partition) ? undefined : await fetcher.lookUp(partition, timestamp);
        if (offset === undefined) continue;
        fetcher.seek(partition, offset);
        starts.push({ partition, offset });
      }
      for (const { value } of (await fetcher.poll())?.records ?? []) {
        reading?.take(value);
        stage.count(figure);
      }
    }
  };
  const unread = (): string[] =>
    (stage.stored ?? []).flatMap(({ partition, offset, value }) =>
      offset < (fetcher?.positions.get(partition)?.consumed ?? 0) ? [] : value,
    );
  return { readers: { [name]: { withoutQuire } }, goals: () => [[`${name} reaches the end`, unread]] };
}

/** Two members copy the records to another topic in transactions, which include their offsets. */
export function processors(stage: Stage, plan: GroupPlan): Cast {
  const begin = beginning(plan);
  const member = async (life: SocketRoleLife, number: number): Promise<void> => {
    await begin(life);
    using kafka = new SimKafka(life, { clientId: "producer-1", metadataAgeMs: 300_000, topic: EFFECTS });
    using consumer = await GroupConsumer.start(life, { ...plan, reset: EARLIEST });
    let transactor: Transactor | undefined;
    while (life.isOn() && !happens(life, 100)) {
      transactor ??= await Transactor.init(kafka, `${plan.groupId}${number}`);
      const polled = transactor && (await consumer.poll());
      if (transactor === undefined || polled === undefined || polled.records.length === 0) continue;
      const written = await transactor.send(
        0,
        polled.records.map(({ value }) => ({ key: "", value })),
      );
      const mayCommit = written !== undefined && (await consumer.commitIn(transactor, polled));
      const outcome = mayCommit && !happens(life, 8) ? "commit" : "abort";
      const hasEnded = await transactor.end(outcome);
      if (!hasEnded || !mayCommit) transactor = undefined;
      if (hasEnded && outcome === "commit") stage.count(plan.figure);
      else consumer.rewind();
    }
    await consumer.leave();
  };
  const auditor = async (life: SocketRoleLife): Promise<void> => {
    const reading = stage.ledger.reading("the effects of Kafka transactions", {
      ...IN_ORDER,
      delivery: "exactly once",
    });
    using kafka = new SimKafka(life, { clientId: "auditor", metadataAgeMs: 300_000, topic: EFFECTS });
    const fetcher = new Fetcher(kafka, { readAhead: "none", isCommitted: true });
    fetcher.seek(0, 0);
    while (life.isOn()) for (const { value } of (await fetcher.poll())?.records ?? []) reading.take(value);
  };
  return { readers: { ...twice(plan.groupId, member), [EFFECTS]: { withoutQuire: auditor } } };
}
