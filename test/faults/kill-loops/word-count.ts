import { randomInt } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Reader, type Topic, text } from "quiremq";
import { median } from "../../../src/tools/bench/statistics.ts";
import { checkWordCounts, countsOf } from "./check-word-counts.ts";
import { inMs, type KillLoopOptions } from "./kill-loop.ts";
import { MemberProcess, nowMs } from "./member-process.ts";
import { settledValues } from "./settled-values.ts";

const PROGRAM = path.join(import.meta.dirname, "word-count-program.ts");
const PARTITIONS = 6;
const VOCABULARY = 50;
const WORDS_PER_LINE = 8;
const SEND_EVERY_MS = 10;
/**
 * A consumer is killed at a random time up to this long after its first commit. On a busy machine, kills that do not
 * wait for one would all come before it.
 */
const WORK_MS_MAX = 300;
const WAIT_TIMEOUT_MS = 60_000;
const KILLS_MIN = 10;

/**
 * Kills a transactional consumer that counts words, again and again, while lines keep arriving. Its counts must be
 * exact.
 */
export async function killWordCounter({ cluster, quire, durationMs, printFigure }: KillLoopOptions): Promise<string[]> {
  const [input, output] = [quire.topic("lines", { serializer: text }), quire.topic("counts", { serializer: text })];
  await Promise.all([input, output].map((topic) => topic.create({ partitions: PARTITIONS, replicas: 3 })));
  await using counters = new Counters([PROGRAM, cluster.addresses.join(","), input.name, output.name]);
  await using committed = new RecordCount(output);
  const stop = new AbortController();
  const sending = sendLines(input, stop.signal);
  let kills = 0;
  try {
    for (const endMs = nowMs() + durationMs; kills < KILLS_MIN || nowMs() < endMs; kills++) {
      await counters.start();
      if (!(await committed.reaches(committed.records + 1)))
        throw new Error(`consumer ${kills + 1} has committed nothing`);
      await sleep(randomInt(WORK_MS_MAX));
      await counters.end("SIGKILL");
    }
    await counters.start();
  } finally {
    stop.abort();
  }
  const lines = await sending;
  // After a timeout, the check names the missing counts.
  await committed.reaches(lines.flatMap(countsOf).length);
  await counters.end("SIGTERM");
  const counts = await settledValues(quire, output);
  const written = await settledValues(quire, output, { isolation: "uncommitted" });
  printFigure("kills; lines; words", `${kills}; ${lines.length}; ${lines.length * WORDS_PER_LINE}`);
  printFigure("handler calls that were repeated", String(counters.calls - lines.length));
  printFigure("counts committed; written and aborted", `${counts.length}; ${written.length - counts.length}`);
  printFigure(
    "start to first handler call, median; longest",
    `${inMs(median(counters.startsMs))}; ${inMs(Math.max(...counters.startsMs))}`,
  );
  return [...checkWordCounts(lines, counts), ...counters.unexpectedEnds];
}

/** The processes of the consumer, one after the other. */
class Counters implements AsyncDisposable {
  readonly #args: readonly string[];
  readonly #folder = mkdtempSync(path.join(tmpdir(), "quire-members-"));
  #process: MemberProcess<string> | undefined;
  /** For each process, the time from its start to its first handler call. */
  readonly startsMs: number[] = [];
  readonly unexpectedEnds: string[] = [];
  calls = 0;

  constructor(args: readonly string[]) {
    this.#args = args;
  }

  /** Resolves after the first handler call. */
  async start(): Promise<void> {
    const name = `consumer ${this.startsMs.length + 1}`;
    const startMs = nowMs();
    this.#process = new MemberProcess({
      name,
      args: this.#args,
      file: path.join(this.#folder, name),
      parse: (line) => line,
    });
    while (this.#countCalls() === 0) {
      if (!this.#process.isRunning || nowMs() > startMs + WAIT_TIMEOUT_MS)
        throw new Error(`${name} has processed no line`);
      await sleep(10);
    }
    this.startsMs.push(nowMs() - startMs);
  }

  async end(signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    if (this.#process === undefined) return;
    const code = await this.#process.end(signal);
    if (code !== (signal === "SIGKILL" ? null : 0))
      this.unexpectedEnds.push(`${this.#process.name} ended with exit code ${code}`);
    this.#countCalls();
    this.#process.close();
    this.#process = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end("SIGKILL");
    rmSync(this.#folder, { recursive: true, force: true });
  }

  #countCalls(): number {
    const { length } = [...(this.#process?.takeActions() ?? [])];
    this.calls += length;
    return length;
  }
}

async function sendLines(topic: Topic<string>, signal: AbortSignal): Promise<string[]> {
  const lines: string[] = [];
  for (; !signal.aborted; await sleep(SEND_EVERY_MS)) {
    const line = [lines.length, ...Array.from({ length: WORDS_PER_LINE }, () => `word${randomInt(VOCABULARY)}`)].join(
      " ",
    );
    await topic.send(line, { partition: lines.length % PARTITIONS });
    lines.push(line);
  }
  return lines;
}

/** Counts the committed records of a topic while they arrive. */
class RecordCount implements AsyncDisposable {
  readonly #reader: Reader<string>;
  readonly #reading: Promise<void>;
  records = 0;

  constructor(topic: Topic<string>) {
    this.#reader = topic.read();
    this.#reading = this.#read();
  }

  /** Returns false after a timeout. */
  async reaches(records: number): Promise<boolean> {
    for (const deadlineMs = nowMs() + WAIT_TIMEOUT_MS; this.records < records && nowMs() < deadlineMs;) await sleep(10);
    return this.records >= records;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reader.close();
    await this.#reading;
  }

  async #read(): Promise<void> {
    for await (const _ of this.#reader) this.records += 1;
  }
}
