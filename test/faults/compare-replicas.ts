import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Topic } from "../../src/client/index.ts";
import type { ContinuousReader } from "./continuous-reader.ts";
import type { Load } from "./fault-load.ts";
import { type ReadRecord, readRecord } from "./read-record.ts";
import type { Verdict } from "./send-ledger.ts";

/** Long enough for a replica with a damaged log to copy it from the others. */
const REPLICA_TIMEOUT_MS = 45_000;
const READ_TIMEOUT_MS = 15_000;
const RETRY_MS = 100;

interface TestTopic {
  readonly load: Load;
  readonly reader: ContinuousReader;
  readonly patience: number;
}

/**
 * Reads every partition from each of its replicas in turn, by making it the leader. All replicas must return the same
 * records, which must agree with the ledger and with the continuous reader. The load continues; later records are
 * ignored.
 */
export async function compareReplicas(topic: TestTopic): Promise<Verdict> {
  const { load } = topic;
  const due = load.ledger.acknowledgedCount;
  const ends = await load.topic.offsets("latest");
  const partitions = Array.from({ length: load.partitions }, (_, partition) => partition);
  const verdicts = await Promise.all(
    partitions.map((partition) => comparePartition(topic, partition, ends.get(partition) ?? 0, due)),
  );
  const sum = (of: (verdict: Verdict) => number): number => verdicts.reduce((total, verdict) => total + of(verdict), 0);
  return {
    acknowledged: sum(({ acknowledged }) => acknowledged),
    lost: sum(({ lost }) => lost),
    duplicates: sum(({ duplicates }) => duplicates),
    differences: verdicts.flatMap(({ differences }) => differences),
  };
}

async function comparePartition(
  { load, reader, patience }: TestTopic,
  partition: number,
  end: number,
  due: number,
): Promise<Verdict> {
  const state = (await load.topic.partitions())[partition];
  const replicas = state?.replicas ?? [];
  // The present leader comes last, so that it is the leader again afterwards.
  const order = [
    ...replicas.filter((nodeId) => nodeId !== state?.leader),
    ...replicas.filter((nodeId) => nodeId === state?.leader),
  ];
  let verdict: Verdict | undefined;
  let first: { readonly nodeId: number; readonly digest: string } | undefined;
  const differences: string[] = [];
  for (const nodeId of order) {
    const records = await readFrom(load.topic, partition, nodeId, end);
    if (typeof records === "string") {
      differences.push(`partition ${partition}: broker ${nodeId} could not be read: ${records}`);
      continue;
    }
    if (verdict === undefined) {
      verdict = load.ledger.check(partition, records, due);
      differences.push(...(await reader.check(partition, records, patience)));
    }
    const digest = digestOf(records);
    first ??= { nodeId, digest };
    if (digest !== first.digest)
      differences.push(`partition ${partition}: brokers ${first.nodeId} and ${nodeId} differ below offset ${end}`);
  }
  if (verdict === undefined)
    return {
      acknowledged: 0,
      lost: 0,
      duplicates: 0,
      differences: [`partition ${partition} could not be read`, ...differences],
    };
  return { ...verdict, differences: [...verdict.differences, ...differences] };
}

/**
 * Reads a partition from a broker that is the leader before and after the read. Returns the last error if that fails
 * for too long.
 */
async function readFrom(
  topic: Topic<Uint8Array>,
  partition: number,
  nodeId: number,
  end: number,
): Promise<readonly ReadRecord[] | string> {
  const deadlineMs = performance.now() + REPLICA_TIMEOUT_MS;
  let last = "";
  while (performance.now() < deadlineMs) {
    try {
      const term = await termLedBy(topic, partition, nodeId);
      if (term !== undefined) {
        const records = await read(topic, partition, end);
        if ((await termLedBy(topic, partition, nodeId)) === term) return records;
      }
      last = "it was not the leader for long enough";
      await topic.transferLeader(partition, nodeId, { timeoutMs: 3_000 });
    } catch (error) {
      last = error instanceof Error ? error.message : String(error);
      await sleep(RETRY_MS);
    }
  }
  return last;
}

/** Returns the current term if the broker is the leader. */
async function termLedBy(topic: Topic<Uint8Array>, partition: number, nodeId: number): Promise<number | undefined> {
  const state = (await topic.partitions())[partition];
  return state?.leader === nodeId ? state.term : undefined;
}

async function read(topic: Topic<Uint8Array>, partition: number, end: number): Promise<ReadRecord[]> {
  const records: ReadRecord[] = [];
  if (end === 0) return records;
  const reader = topic.read({
    from: "earliest",
    to: { offset: end },
    partitions: [partition],
    signal: AbortSignal.timeout(READ_TIMEOUT_MS),
  });
  for await (const record of reader) records.push(readRecord(record));
  return records;
}

function digestOf(records: readonly ReadRecord[]): string {
  const hash = createHash("sha256");
  for (const { offset, number, key, bytes } of records)
    hash.update(`${offset} ${number} ${key} ${bytes.length} `).update(bytes);
  return hash.digest("hex");
}
