// Processes and measurements for `baseline.mjs` and `baseline-many-clients.mjs`. Such a script starts itself again in
// several roles, each in its own process, and reads their counters before and after the measured time.
import { setTimeout as sleep } from "node:timers/promises";
import { serveParent, WorkerProcess } from "../../dist/src/cli/local/worker-process.js";

const unchanged = (bytes) => bytes;

/** A gRPC method with a stream of bytes in each direction. */
export const byteStream = (path) => ({
  path,
  requestStream: true,
  responseStream: true,
  requestSerialize: unchanged,
  requestDeserialize: unchanged,
  responseSerialize: unchanged,
  responseDeserialize: unchanged,
});

/** The same value as for the clients of `quire bench`. */
const NODE_ARGUMENTS = ["--initial-old-space-size=96"];
const ENVIRONMENT = { UV_THREADPOOL_SIZE: "8", ...process.env };

/**
 * Calls `use` with a function `begin`, and ends all processes afterwards. `begin(role, options)` starts `file` in a
 * role, with the same program arguments. It resolves to the role's `ready`, to `ask`, which calls the role's
 * `answer`, and to `cpuSeconds`, which returns the processor time of its process.
 */
export async function withRoles(file, use) {
  const workers = [];
  const begin = async (role, options = {}) => {
    const programArguments = process.argv.slice(2);
    const worker = new WorkerProcess({ name: `the ${role}`, program: file, programArguments, nodeArguments: NODE_ARGUMENTS, environment: ENVIRONMENT });
    workers.push(worker);
    return { ready: await worker.call("begin", role, options), ask: (question) => worker.call("ask", question), cpuSeconds: () => worker.call("cpuSeconds") };
  };
  try {
    return await use(begin);
  } finally {
    for (const worker of workers) worker.kill();
  }
}

/** The results of `ask` at the start and at the end of the measurement. Both times are in seconds. */
export async function measure({ "warm-up": warmUp, duration }, ask) {
  await sleep(Number(warmUp) * 1e3);
  const before = await ask();
  await sleep(Number(duration) * 1e3);
  return [before, await ask()];
}

/**
 * Calls `main`, or the function of its role in a process that `withRoles` has started. The function of a role resolves
 * to `answer`, which answers questions of the first process, and optionally to `ready`.
 */
export async function runRoles(roles, main) {
  if (process.send === undefined) return await main();
  let answer;
  serveParent({
    async begin(role, options) {
      const begun = await roles[role](options);
      answer = begun.answer;
      return begun.ready;
    },
    ask: (question) => answer(question),
    cpuSeconds() {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    },
  });
}

/** The processor time of the roles together. */
export const cpuSecondsOf = async (roles) => (await Promise.all(roles.map((role) => role.cpuSeconds()))).reduce((sum, seconds) => sum + seconds);

/** Records per second between two answers. */
export const rate = (from, to) => Math.round(((to.records - from.records) / (to.atMs - from.atMs)) * 1e3);

export const megabytesPerSecond = (recordsPerSecond, recordBytes) => Number(((recordsPerSecond * recordBytes) / 1e6).toFixed(2));

/** Percentiles in milliseconds. */
export function latencyMs(histogramUs) {
  const [p50, p99, p999] = [50, 99, 99.9].map((percent) => histogramUs.percentile(percent) / 1e3);
  return { p50, p99, p999, max: histogramUs.max / 1e3 };
}
