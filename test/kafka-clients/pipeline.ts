/**
 * The scenario that all libraries run. A driver is a small program around a library, with three commands. Each gets a
 * `Task` as JSON, prints the lines below, and ends cleanly at SIGTERM.
 *
 * - `produce` writes rising numbers with idempotence, and takes the compressions in turn:
 *   `acked PARTITION OFFSET NUMBER`.
 * - `consume` reads committed records in a group, and commits: `assigned PARTITION…`, `read PARTITION OFFSET NUMBER`.
 * - `copy` copies each record to the same partition of `output`, in transactions with the group's offsets, and aborts
 *   some of the transactions.
 */
import assert from "node:assert/strict";
import type { ReceivedRecord } from "../../src/client/index.ts";
import type { ClientCodec } from "../../src/protocols/kafka/protocol/api-codec.ts";
import { FetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { OffsetFetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/offset-fetch.ts";
import { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import type { Program } from "../support/outside-clients/program.ts";
import { commitProgress, GroupProgress, recordProgress } from "./progress.ts";
import { PARTITIONS, type Stage } from "./stage.ts";

export interface Task {
  readonly brokers: string;
  readonly topic: string;
  readonly output?: string;
  readonly group?: string;
  readonly key?: string;
  readonly compressions?: readonly string[];
  /** Settings in the library's own words. */
  readonly settings?: object;
}

export type Driver = (stage: Stage, command: "produce" | "consume" | "copy", task: Task) => Program;

export interface Pipeline {
  readonly driver: Driver;
  readonly compressions: readonly string[];
  /** The settings of each group that reads the input. */
  readonly groups: Readonly<Record<string, object>>;
  /** Whether the driver has the command `copy`. Default: true. */
  readonly copies?: boolean;
}

/** The members of a group, which print the lines `read`. */
export interface Team {
  readonly group: string;
  readonly members: readonly Program[];
  readonly progress: GroupProgress;
}

/** In the order of their numbers in the attributes of a batch. */
export const COMPRESSIONS = ["none", "gzip", "snappy", "lz4", "zstd"];
/** Some libraries send a batch uncompressed unless compression makes it smaller. */
export const KEY = "key".repeat(30);

export const driverArguments = (command: string, task: Task): string[] => [command, JSON.stringify(task)];
export const nameOf = (command: string, { group }: Task): string => `${command} ${group ?? ""}`.trim();
const placeOf = ({ partition, offset, value }: ReceivedRecord<string>): string => `${partition} ${offset} ${value}`;
const eventsOf = (programs: readonly Program[], word: string): string[] =>
  programs.flatMap((one) => one.events(word)).map((numbers) => numbers.join(" "));

/** Runs a producer, groups of two members and a copier while each broker is killed, and accounts for every record. */
export async function runPipeline(
  stage: Stage,
  { driver, compressions, groups, copies = true }: Pipeline,
): Promise<void> {
  await stage.createTopics("Input", "Output");
  const task = { brokers: stage.brokers, topic: "Input" };
  const teams = Object.entries(groups).map(([group, settings]) => {
    const members = [1, 2].map(() => driver(stage, "consume", { ...task, group, settings }));
    return teamOf(stage, { group, topic: "Input", members });
  });
  const copier = copies ? driver(stage, "copy", { ...task, group: "Copier", output: "Output" }) : undefined;
  const reading = { group: "Reader", topic: "Output" };
  const readers = copies
    ? teamOf(stage, { ...reading, members: [driver(stage, "consume", { ...task, ...reading })] })
    : undefined;
  for (const { members } of teams) await untilShared(stage, members);
  const producer = driver(stage, "produce", { ...task, key: KEY, compressions });

  const inputClients = [
    recordProgress("the producer", "Input", () => producer.events("acked")),
    ...teams.map(({ progress }) => progress),
  ];
  await stage.killEachBroker([
    ...inputClients,
    ...(readers === undefined ? [] : [commitProgress(stage, "Copier", "Input"), readers.progress]),
  ]);
  // The member that stays takes over at the offsets of the one that leaves.
  await Promise.all(teams.map(({ members }) => members[0]?.stop()));
  await stage.untilProgress(inputClients);
  await producer.stop();

  const input = await stage.read("Input");
  assertSame("stored and acknowledged records", input.map(placeOf).sort(), eventsOf([producer], "acked").sort());
  assertRising(input);
  // A leader stores a merge of small batches uncompressed if their codec saves nothing.
  assert.deepEqual((await storedCompressions(stage, "Input")).add("none"), new Set([...compressions, "none"]));
  for (const team of teams) await checkGroup(stage, team, input);
  if (copier === undefined || readers === undefined) return;
  await untilCommitted(stage, "Copier", input);
  await copier.stop();
  await checkGroup(stage, readers, await checkCopy(stage, input));
}

export function teamOf(
  stage: Stage,
  { group, topic, members }: Omit<Team, "progress"> & { readonly topic: string },
): Team {
  return {
    group,
    members,
    progress: new GroupProgress(commitProgress(stage, group, topic), () =>
      members.map((member) => member.events("read")),
    ),
  };
}

/** Waits until each member has a partition, and each partition has one member. */
export function untilShared(stage: Stage, members: readonly Program[]): Promise<void> {
  return stage.until(`the members of ${members[0]?.name} share the partitions`, () => {
    const shares = members.map((member) => member.events("assigned").at(-1) ?? []);
    return shares.every((share) => share.length > 0) && shares.flat().sort().join() === PARTITIONS.join();
  });
}

/** Checks that the topic Output has each record of the input once and in order, and returns its records. */
export async function checkCopy(
  stage: Stage,
  input: readonly ReceivedRecord<string>[],
): Promise<ReceivedRecord<string>[]> {
  await stage.until("the output is complete", async () => (await stage.read("Output")).length >= input.length);
  const output = await stage.read("Output");
  const valuesOf = (records: typeof input): string[] => records.map(({ partition, value }) => `${partition} ${value}`);
  assertSame("copied and original records", valuesOf(output), valuesOf(input));
  const ends = await stage.quire.topic("Output").offsets("latest");
  assert.ok([...ends.values()].reduce((sum, end) => sum + end) > output.length, "the output also has aborted records");
  return output;
}

/**
 * Checks that a group reads all these records and no others, commits them, and does not return to those it has
 * committed.
 */
export async function checkGroup(
  stage: Stage,
  { group, members, progress }: Team,
  records: readonly ReceivedRecord<string>[],
): Promise<void> {
  await untilCommitted(stage, group, records);
  await members.at(-1)?.stop();
  assertSame(
    `records read by ${group} and stored records`,
    [...new Set(eventsOf(members, "read"))].sort(),
    records.map(placeOf).sort(),
  );
  progress.assertNeverWentBack();
}

function untilCommitted(stage: Stage, group: string, records: readonly ReceivedRecord<string>[]): Promise<void> {
  const lastOffsets = [...new Map(records.map(({ partition, offset }) => [partition, offset]))];
  const request = {
    groupId: group,
    topics: [{ name: records[0]?.topic ?? "", partitionIndexes: PARTITIONS }],
    requireStable: true,
  };
  return stage.until(`${group} has committed all records`, async () => {
    // Only the coordinator answers with offsets.
    const partitions = (await askEachBroker(stage, OffsetFetchClient, 7, request)).flatMap(({ topics }) =>
      topics.flatMap((topic) => topic.partitions),
    );
    return lastOffsets.every(([partition, offset]) =>
      partitions.some((one) => one.partitionIndex === partition && one.committedOffset > offset),
    );
  });
}

function askEachBroker<Request, Response>(
  stage: Stage,
  api: ClientCodec<Request, Response>,
  version: number,
  request: NoInfer<Request>,
): Promise<Response[]> {
  const ask = async (address: string): Promise<Response> => {
    using connection = await KafkaConnection.open(address);
    return await connection.send(api, version, request);
  };
  return Promise.all(stage.brokers.split(",").map(ask));
}

/** Like `assert.deepEqual`, with a short message for long lists. */
export function assertSame(what: string, actual: readonly string[], expected: readonly string[]): void {
  const at = [...actual, undefined].findIndex((item, index) => item !== expected[index]);
  const near = (list: readonly string[]): string =>
    `${list.length} items with ${JSON.stringify(list.slice(Math.max(0, at - 1), at + 3))}`;
  assert.ok(at < 0, `${what} differ at ${at}: ${near(actual)}, and ${near(expected)}`);
}

function assertRising(records: readonly ReceivedRecord<string>[]): void {
  for (const [at, record] of records.entries()) {
    const previous = records[at - 1];
    if (previous?.partition === record.partition)
      assert.ok(Number(previous.value) < Number(record.value), `${placeOf(record)} follows ${placeOf(previous)}`);
  }
}

/**
 * Returns the compressions of the first batches of a topic. A client may silently leave out one that it thinks
 * unsupported.
 */
export async function storedCompressions(stage: Stage, topic: string): Promise<Set<string | undefined>> {
  const found = new Set<string | undefined>();
  const missing = new Set(PARTITIONS);
  await stage.until(`the leaders of ${topic} answer`, async () => {
    const partitions = PARTITIONS.map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1_000_000 }));
    const answers = await askEachBroker(stage, FetchClient, 12, {
      maxWaitMs: 0,
      minBytes: 0,
      topics: [{ topic, partitions }],
    });
    for (const { partitionIndex, errorCode, records } of answers.flatMap(
      ({ responses }) => responses[0]?.partitions ?? [],
    )) {
      if (errorCode === 0) missing.delete(partitionIndex);
      // A batch has its length at byte 8, and its attributes at byte 21.
      for (let at = 0; records !== null && at < records.length; at += 12 + records.readInt32BE(at + 8))
        found.add(COMPRESSIONS[records.readInt16BE(at + 21) & 7]);
    }
    return missing.size === 0;
  });
  return found;
}
