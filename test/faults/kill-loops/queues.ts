import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Queue, type QueueDescription, type Quire, text } from "quiremq";
import { DEAD_LETTER_HEADER } from "../../../src/base/queues/dead-letter-headers.ts";
import type { PlacedRecord } from "./check-deliveries.ts";
import { checkJobs, JOB_GROUPS, type WorkerAction } from "./check-jobs.ts";
import { FaultLoop, SESSION_MS } from "./fault-loop.ts";
import { type KillLoopOptions, list } from "./kill-loop.ts";
import { MemberProcess, nowMs } from "./member-process.ts";
import { NumberedProducer } from "./numbered-producer.ts";

const PROGRAM = path.join(import.meta.dirname, "worker-program.ts");
const TOPIC = "queue-faults";
const PARTITIONS = 6;
/** Short, so that dead letters and waiting jobs are carried forward. */
const RETENTION = { segmentAgeMs: 2_000, retentionMs: 2_000 };
/**
 * About 50 jobs a second, which a busy machine keeps up with. The next fault waits until all replicas are complete, and
 * overloaded ones never are.
 */
const SEND_EVERY_MS = 100;
const LAST_JOBS_TIMEOUT_MS = 120_000;

/**
 * Runs workers under load while they and the brokers fail in turn. The ledger must account for every job and every
 * handler call.
 */
export async function killWorkers({ cluster, quire, durationMs, printFigure }: KillLoopOptions): Promise<string[]> {
  const topic = quire.topic(TOPIC);
  await topic.create({ partitions: PARTITIONS, replicas: 3, settings: RETENTION });
  for (const [group, settings] of Object.entries(JOB_GROUPS)) await topic.queue(group).create(settings);
  const queues = Object.keys(JOB_GROUPS).map((group) => topic.queue(group));
  await using sender = await connect({ brokers: cluster.addresses, deliveryTimeoutMs: 60_000 });
  const producer = new NumberedProducer(sender.topic<string>(TOPIC, { serializer: text }), "job", SEND_EVERY_MS);
  const args = [PROGRAM, cluster.addresses.join(","), TOPIC, String(SESSION_MS)];
  const parse = (line: string): WorkerAction => JSON.parse(line) as WorkerAction;
  const loop = new FaultLoop({
    cluster,
    noun: "worker",
    start: (number, file) => new MemberProcess({ name: `w${number}`, args, file, parse }),
  });

  const descriptions: QueueDescription[] = [];
  try {
    await loop.run(durationMs).finally(() => producer.stop());
    for (const queue of queues) descriptions.push(await untilFinished(queue));
  } finally {
    await loop.end();
  }

  const sum = async (at: "earliest" | "latest"): Promise<number> =>
    [...(await topic.offsets(at)).values()].reduce((all, offset) => all + offset, 0);
  const records = await sum("latest");
  printFigure("faults", list(loop.counts));
  printFigure(
    "jobs acknowledged; in the topic; deleted by retention",
    `${producer.records.length}; ${records}; ${await sum("earliest")}`,
  );
  const problems = [...loop.unexpectedEnds, ...(producer.records.length === 0 ? ["no job was acknowledged"] : [])];
  for (const [at, queue] of queues.entries()) {
    const { group } = queue;
    const { totals } = descriptions[at] as QueueDescription;
    const actions = loop.actions().filter((action) => action.group === group);
    const deadLetters = totals.deadLettered === 0 ? [] : await readDeadLetters(quire, group);
    const { calls, repeated, violations } = checkJobs({
      isOrdered: group === "ordered",
      acknowledged: producer.records,
      records,
      actions,
      deadLetters,
      totals,
    });
    printFigure(
      `${group}, done; dead letters; lost leases; late results`,
      [totals.done, totals.deadLettered, totals.lostLeases, totals.lateResults].join("; "),
    );
    printFigure(`${group}, handler calls; repeated ones`, `${calls}; ${list(repeated)}`);
    problems.push(
      ...[...violations, ...(await missingDeadLetters(queue, deadLetters))].map((problem) => `${group}: ${problem}`),
    );
  }
  return problems;
}

/** Returns the last description if the time is up, so that the ledger names the unfinished jobs. */
async function untilFinished(queue: Queue): Promise<QueueDescription> {
  for (const deadlineMs = nowMs() + LAST_JOBS_TIMEOUT_MS; ; await sleep(200)) {
    const description = await queue.describe();
    const { waiting, running, retrying, dead, unreportedPartitions, totals } = description;
    if (
      (waiting + running + retrying + unreportedPartitions === 0 && dead === totals.deadLettered) ||
      nowMs() > deadlineMs
    )
      return description;
  }
}

async function readDeadLetters(quire: Quire, group: string): Promise<PlacedRecord[]> {
  const letters: PlacedRecord[] = [];
  for await (const { value, headers } of quire
    .topic<string>(`${TOPIC}.${group}.dead`, { serializer: text })
    .read({ from: "earliest", to: "latest" })) {
    const origin = (name: string): number =>
      Number(headers.find(({ key }) => key === DEAD_LETTER_HEADER + name)?.value.toString());
    letters.push({ partition: origin("partition"), offset: origin("offset"), value });
  }
  return letters;
}

/** The group must still have the record of each dead letter, although retention has deleted its segment. */
async function missingDeadLetters(queue: Queue, letters: readonly PlacedRecord[]): Promise<string[]> {
  const listed = await queue.jobs("dead", { limit: letters.length + 1 });
  const kept = new Set(listed.map(({ valuePreview }) => Buffer.from(valuePreview ?? []).toString()));
  return letters
    .filter(({ value }) => !kept.has(value))
    .map(({ value }) => `the group no longer has the dead letter ${value}`);
}
