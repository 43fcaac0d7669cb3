/** Measures test clusters: two processes share the tests, like the workers of a test runner on two cores. */
import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { inMs, median, printFigure } from "./figures.js";

const PROGRAM = fileURLToPath(new URL("./test-clusters-program.js", import.meta.url));
const MIB = 1024 * 1024;

interface Report {
  readonly importMs: number;
  readonly startsMs: readonly number[];
  readonly processorMs: number;
  readonly memoryBytes: number;
}

async function runTests(first: number, count: number): Promise<Report> {
  const { stdout } = await promisify(execFile)(process.execPath, [PROGRAM, String(first), String(count)]);
  return JSON.parse(stdout) as Report;
}

export async function measureTestClusters(tests: number): Promise<void> {
  const half = Math.floor(tests / 2);
  const startedMs = performance.now();
  const [one, other] = await Promise.all([runTests(0, half), runTests(half, tests - half)]);
  const elapsedMs = performance.now() - startedMs;
  printFigure("import quiremq/testing", inMs(one.importMs));
  printFigure("start the first test cluster of a process", inMs(one.startsMs[0] ?? 0));
  printFigure("start a test cluster, median", inMs(median([...one.startsMs, ...other.startsMs])));
  printFigure(`${tests} tests with a failover and a delayed job each`, `${inMs(elapsedMs)}, processor ${inMs(one.processorMs + other.processorMs)}`);
  printFigure("memory of a process after its tests", `${Math.round(one.memoryBytes / MIB)} MiB`);
}
