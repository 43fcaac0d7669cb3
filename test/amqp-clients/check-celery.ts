import assert from "node:assert/strict";
import { type Stage, stageTest } from "./stage.ts";
import { killWhileFlowing, QUEUE, SURVIVES } from "./survive.ts";

const WORKER = [
  "-m",
  "celery",
  "-A",
  "celery_driver",
  "worker",
  "--pool",
  "threads",
  "--concurrency",
  "4",
  "--loglevel",
  "warning",
];

/** `rpc` sends results through the broker. A chord needs a backend that stores them, such as `file`. */
function celery(stage: Stage, settings: { readonly QUEUE_TYPE: string; readonly BACKEND: "rpc" | "file" }) {
  const start = (name: string, args: readonly string[], nodeId: number) =>
    stage.startPython(name, args, { ...settings, QUEUE, URLS: stage.urlsFrom(nodeId) });
  return {
    worker: start("worker", WORKER, 3),
    call: (command: string) => start(command, ["-m", "celery_driver", command], 2),
  };
}

stageTest(SURVIVES, (stage) => {
  const { worker, call } = celery(stage, { QUEUE_TYPE: "classic", BACKEND: "file" });
  return killWhileFlowing(stage, call("produce"), worker);
});

// With quorum queues, Celery delays a task through a chain of 28 queues with a TTL and dead letters.
for (const QUEUE_TYPE of ["classic", "quorum"]) {
  stageTest(`results, retries, countdowns and remote control work with ${QUEUE_TYPE} queues`, async (stage) => {
    const { worker, call } = celery(stage, { QUEUE_TYPE, BACKEND: "rpc" });
    await stage.until("the worker is ready", () => worker.events("started").length > 0);
    assert.equal(await call("features").finish(), "result 5\nretries 2\nwaited True\npongs 1");
  });
}

stageTest("a chord runs its callback with all results", async (stage) => {
  const { call } = celery(stage, { QUEUE_TYPE: "classic", BACKEND: "file" });
  assert.equal(await call("chord").finish(), "sum 90");
});
