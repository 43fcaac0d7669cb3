import { Worker } from "node:worker_threads";
import type { StartMemberHost } from "./member-messages.ts";

/** The thread handles a few small messages per second, so it needs little memory. */
const RESOURCE_LIMITS = { maxOldGenerationSizeMb: 64, maxYoungGenerationSizeMb: 2 };

/** Starts a `MemberHost` in a new thread. The thread does not keep the process alive. */
export const startMemberThread: StartMemberHost = (onEvent, onFailure) => {
  let isClosed = false;
  const fail = (error: unknown): void => {
    if (!isClosed) onFailure(error);
    isClosed = true;
  };
  const starting = startWorker();
  starting.then((worker) => {
    worker.on("message", onEvent);
    worker.on("error", fail);
    worker.on("exit", (code) => fail(new Error(`the thread ended with exit code ${code}`)));
  }, fail);
  const withWorker = (act: (worker: Worker) => void): void => void starting.then(act, () => {});
  return {
    post: (message) => withWorker((worker) => worker.postMessage(message)),
    close: () => {
      isClosed = true;
      withWorker((worker) => void worker.terminate());
    },
  };
};

/** Starts the thread. Its program is large and is imported dynamically, so that only clients with consumers load it. */
async function startWorker(): Promise<Worker> {
  const { program } = await import("./member-thread-program.js");
  // Without NODE_OPTIONS, because it often preloads modules that are too large for this thread, such as an
  // OpenTelemetry SDK.
  const env = { ...process.env, NODE_OPTIONS: "" };
  const worker = new Worker(program, {
    eval: true,
    name: "quire group members",
    execArgv: [],
    env,
    resourceLimits: RESOURCE_LIMITS,
  });
  worker.unref();
  return worker;
}
