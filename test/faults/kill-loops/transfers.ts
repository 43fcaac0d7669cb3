import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { text } from "quiremq";
import { median } from "../../../src/tools/bench/statistics.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster/local-cluster.ts";
import { checkTransfers, type Posting, type TransferAction, type TransferResult } from "./check-transfers.ts";
import { FaultLoop } from "./fault-loop.ts";
import { inMs, type KillLoopOptions, list, type PrintFigure } from "./kill-loop.ts";
import { MemberProcess, nowMs } from "./member-process.ts";
import { settledValues } from "./settled-values.ts";

const TOPIC = "accounts";
const PARTITIONS = 20;
const PROGRAM = path.join(import.meta.dirname, "transfer-program.ts");
const LAST_RECORDS_TIMEOUT_MS = 30_000;

/**
 * Runs random transfers between accounts while their clients and the brokers fail in turn. Each transfer must be there
 * completely or not at all, as its client was told: both for a reader that has read all the time, and for one that
 * begins afterwards.
 */
export async function killTransferClients({
  cluster,
  quire,
  durationMs,
  printFigure,
}: KillLoopOptions): Promise<string[]> {
  const topic = quire.topic(TOPIC, { serializer: text });
  await topic.create({ partitions: PARTITIONS, replicas: 3 });
  const reader = topic.read();
  const postings: Posting[] = [];
  const read = async (): Promise<void> => {
    for await (const { value } of reader) postings.push(postingOf(value));
  };
  const reading = read();
  const loop = new FaultLoop({
    cluster,
    noun: "client",
    start: (number, file) => startClient(cluster, `c${number}`, file),
  });
  await loop.run(durationMs);
  await loop.end();
  const settled = (await settledValues(quire, topic)).map(postingOf);
  for (const deadlineMs = nowMs() + LAST_RECORDS_TIMEOUT_MS; postings.length < settled.length && nowMs() < deadlineMs;)
    await sleep(100);
  await reader.close();
  await reading;
  const result = checkTransfers(postings, loop.actions());
  const problems = [
    ...result.violations,
    ...checkTransfers(settled, loop.actions()).violations.map((wrong) => `afterwards: ${wrong}`),
    ...loop.unexpectedEnds,
  ];
  if (postings.length !== settled.length)
    problems.push(`the reader has got ${postings.length} postings, and a later one ${settled.length}`);
  report(result, loop, printFigure);
  const written = await settledValues(quire, topic, { isolation: "uncommitted" });
  printFigure("postings of aborted transactions", String(written.length - settled.length));
  return result.complete === 0 ? [...problems, "no transfer was committed"] : problems;
}

function postingOf(value: string): Posting {
  const [transfer = "", amount] = value.split(" ");
  return { transfer, amount: Number(amount), atMs: nowMs() };
}

function startClient({ addresses }: LocalCluster, name: string, file: string): MemberProcess<TransferAction> {
  const parse = (line: string): TransferAction => {
    const [kind, transfer = ""] = line.split(" ");
    return { kind: kind as TransferAction["kind"], transfer };
  };
  return new MemberProcess({ name, args: [PROGRAM, addresses.join(","), TOPIC, name], file, parse });
}

function report(
  { complete, sumChecks, inPart }: TransferResult,
  loop: FaultLoop<TransferAction>,
  printFigure: PrintFigure,
): void {
  const outcomes = new Map<string, number>();
  for (const { kind } of loop.actions()) outcomes.set(kind, (outcomes.get(kind) ?? 0) + 1);
  const longestMs = new Map<string, number>();
  for (const { forMs, untilMs } of inPart) {
    const { kind } = loop.history.findLast((fault) => fault.atMs <= untilMs) ?? { kind: "the start" };
    longestMs.set(kind, Math.round(Math.max(longestMs.get(kind) ?? 0, forMs)));
  }
  printFigure("faults", list(loop.counts));
  printFigure("as their clients report them", list(outcomes));
  printFigure("read completely; checks of the sum", `${complete}; ${sumChecks}`);
  printFigure(
    "seen in part for, median; longest",
    `${inMs(median(inPart.map(({ forMs }) => forMs)))}; ${inMs(Math.max(...longestMs.values()))}`,
  );
  printFigure("longest seen in part, by the last fault before", list(longestMs, " ms after: "));
}
