/** Measures how long a new process needs to load the client, and to connect. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { inMs, median, printFigure } from "./figures.js";
import { withCluster } from "./with-cluster.js";

const RUNS = 9;
const moduleOf = (name: string): string => JSON.stringify(new URL(`../../src/client/${name}`, import.meta.url).href);

export const measureLoading = (): Promise<void> =>
  withCluster(async ({ cluster }) => {
    const connect = `.connect({ brokers: ${JSON.stringify(cluster.addresses)} })`;
    await measure("import an empty module", 'await import("data:text/javascript,")');
    await measure("import @grpc/grpc-js", `await import(${JSON.stringify(import.meta.resolve("@grpc/grpc-js"))})`);
    await measure("import the client", `await import(${moduleOf("index.js")})`);
    await measure("import the client and connect", `await (await import(${moduleOf("index.js")}))${connect}`);
    await measure("the same without the client's bundle", `await (await import(${moduleOf("connect.js")}))${connect}`);
  });

/** Prints the medians of `statement`, without the start of Node. */
async function measure(what: string, statement: string): Promise<void> {
  const program = `
    const [usage, startMs] = [process.cpuUsage(), performance.now()];
    ${statement};
    const [{ user, system }, endMs] = [process.cpuUsage(usage), performance.now()];
    process.stdout.write(JSON.stringify({ elapsedMs: endMs - startMs, processorMs: (user + system) / 1000 }), () => process.exit());`;
  const runs: { elapsedMs: number; processorMs: number }[] = [];
  while (runs.length < RUNS) runs.push(JSON.parse((await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", program])).stdout));
  printFigure(what, `${inMs(median(runs.map(({ elapsedMs }) => elapsedMs)))}, processor ${inMs(median(runs.map(({ processorMs }) => processorMs)))}`);
}
