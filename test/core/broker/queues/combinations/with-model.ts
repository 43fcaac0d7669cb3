import { RandomStream } from "../../../../../src/testing/kernel/random-stream.ts";
import { startTestCluster } from "../../../../../src/testing/start-test-cluster.ts";
import { type GroupSpec, JobSpecs } from "./job-spec.ts";
import { ModelRun } from "./model-run.ts";
import { RandomOperations } from "./random-operations.ts";

interface ModelOptions {
  readonly seed: number;
  readonly brokers: number;
  /** Replace the drawn ones. */
  readonly groups?: readonly GroupSpec[];
}

/** Runs a script on a cluster and its model, and then ends all jobs. An error lists the operations. */
export async function withModel(
  { seed, brokers, groups }: ModelOptions,
  script: (run: ModelRun, operations: RandomOperations) => Promise<void>,
): Promise<void> {
  await using cluster = await startTestCluster({ seed, brokers, now: Date.UTC(2030, 0) });
  const specs = new JobSpecs(new RandomStream(seed, "jobs"));
  const lines: string[] = [];
  try {
    const run = new ModelRun(cluster, await cluster.connect(), groups ?? specs.groups, lines);
    const operations = new RandomOperations(run, specs);
    await run.start();
    await script(run, operations);
    while (await operations.finishSome()) await run.agree();
    run.forgetLookups();
    await run.agree();
    await run.checkEffects();
  } catch (cause) {
    throw new Error([`the operations of seed ${seed}:`, ...lines, `FAILED: ${cause}`].join("\n"), { cause });
  }
}
