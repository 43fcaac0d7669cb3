/** The scenario `python-jobs`: one Python process works off a backlog. */
import { spawnSync } from "node:child_process";
import { delimiter, join } from "node:path";
import { cachedFolder, ROOT } from "../builds.ts";
import { startCluster } from "../cluster.ts";
import { createFolder, lineAsker, runProgram, startProgram } from "../programs.ts";
import type { Load, Setup, Turn } from "../scenario.ts";

/** The concurrency and the kind of handler, as python_jobs.py reads them. */
const PARTS: Readonly<Record<string, string>> = {
  "async handler, concurrency 100": "100 async",
  "async handler, concurrency 1": "1 async",
  "plain handler, concurrency 10": "10 plain",
};
export const PYTHON_PARTS = Object.keys(PARTS);
const PARTITIONS = 6;
const FIRST_JOBS = 1_000;
const TURN_SECONDS = 5;
const WARM_UP_SECONDS = 15;

export const lacksPython = (): string | undefined =>
  spawnSync("python3", ["-m", "pip", "--version"]).status === 0 ? undefined : "needs python3 with pip";

export const installInPython = (...requirements: string[]): string =>
  cachedFolder(`python-${requirements.join("-")}`, 'python3 -m pip install -q --target . "$@"', requirements);

/** Each turn has as many jobs as the previous turn of its part would have finished in the turn's time. */
export async function pythonWorker(setup: Setup, args: readonly string[], libraries: readonly string[]): Promise<Turn> {
  const program = startProgram("python3", [join(ROOT, "scripts/bench/loads/python_jobs.py"), ...args], {
    PYTHONPATH: libraries.join(delimiter),
  });
  const ask = lineAsker<number>(program, "the Python worker");
  const rates = new Map<string, number>();
  const run = async (part: string, seconds: number): Promise<number> => {
    const jobs = setup.isSmoke ? FIRST_JOBS : Math.ceil(seconds * (rates.get(part) ?? FIRST_JOBS));
    const rate = jobs / (await ask(`${jobs} ${PARTS[part]}`));
    rates.set(part, rate);
    return rate;
  };
  const warmMs = performance.now() + 1_000 * (setup.warmUpSeconds ?? WARM_UP_SECONDS);
  while (performance.now() < warmMs) for (const part of PYTHON_PARTS) await run(part, 0.5);
  return async (part = "") => ({ "jobs/s": await run(part, setup.turnSeconds ?? TURN_SECONDS) });
}

/** The package is always that of this checkout. */
export const pythonJobs: Load = async (setup) => {
  const installed = createFolder("python");
  await runProgram("python3", ["-m", "pip", "install", "-q", "--no-deps", "--target", installed, join(ROOT, "python")]);
  const cluster = await startCluster(setup);
  await cluster.createTopic("jobs", { partitions: PARTITIONS });
  const libraries = [installed, installInPython("grpcio", "msgspec", "protobuf")];
  return await pythonWorker(setup, ["quire", cluster.local.addresses.join(",")], libraries);
};
