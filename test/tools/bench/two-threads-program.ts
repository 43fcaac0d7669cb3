/** Syncs once, and then starts a second thread. Prints a line when that thread has answered a message. */
import fs from "node:fs";
import { parentPort, Worker } from "node:worker_threads";

const file = new URL(import.meta.url);
if (parentPort !== null) parentPort.on("message", () => parentPort?.postMessage("answer"));
else fs.fsync(fs.openSync(file, "r"), () => new Worker(file).on("message", console.log).postMessage("question"));
