/**
 * The program of a worker process. Producers and consumers do not share a process, because a shared event loop would
 * disturb the measurement.
 */
import { assert } from "../../../base/assert.ts";
import { systemClock } from "../../../base/system-ports.ts";
import { ConsumeWorker } from "./consume-worker.ts";
import { ProduceWorker } from "./produce-worker.ts";
import type { LoadCalls } from "./worker-messages.ts";
import { notifyParent, serveParent } from "./worker-process.ts";

const REPORT_EVERY_MS = 250;

let opened: ProduceWorker | ConsumeWorker | undefined;

function worker(): ProduceWorker | ConsumeWorker {
  assert(opened !== undefined, "the first call is `open`");
  return opened;
}

const functions: LoadCalls = {
  async open(job) {
    opened = await (job.kind === "produce" ? ProduceWorker.open(job) : ConsumeWorker.open(job));
  },
  async run() {
    const { counters } = worker();
    const timer = systemClock.every(REPORT_EVERY_MS, () => notifyParent(counters.report({ isRequested: false })));
    await worker().run();
    timer.cancel();
    return counters.report({ isRequested: false });
  },
  report: () => worker().counters.report({ isRequested: true }),
  stop: (ends) => worker().stop(ends),
};

serveParent(functions);
// A terminal sends SIGINT to all processes on Ctrl-C. Workers ignore it, because the benchmark ends them itself.
process.on("SIGINT", () => {});
