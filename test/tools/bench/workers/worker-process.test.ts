import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { notifyParent, serveParent, WorkerProcess } from "../../../../src/tools/bench/workers/worker-process.ts";

/** This file is also the program of the workers, which get an argument. */
const PROGRAM = import.meta.filename;
const IS_WORKER = process.argv[2] === "worker";

interface Calls {
  add(one: number, other: number): Promise<number>;
  afterNextSum(): Promise<string>;
  refuse(): never;
  end(code: number): never;
  never(): Promise<void>;
}

function start(onNotice?: (notice: string) => void): WorkerProcess<Calls, string> {
  return new WorkerProcess({
    name: "worker 1",
    program: PROGRAM,
    programArguments: ["worker"],
    ...(onNotice && { onNotice }),
  });
}

if (IS_WORKER) {
  let answerWaiting = (): unknown => undefined;
  serveParent<Calls>({
    async add(one, other) {
      notifyParent(`adding ${one} and ${other}`);
      answerWaiting();
      return one + other;
    },
    afterNextSum: () => new Promise((resolve) => (answerWaiting = () => setImmediate(resolve, "late"))),
    refuse() {
      throw new QuireError("DISK_FULL", "there is no room");
    },
    end: (code) => process.exit(code),
    never: () => new Promise(() => {}),
  });
} else {
  test("each call gets its own result, whatever the order in which the worker answers", async () => {
    const notices: string[] = [];
    const worker = start((notice) => notices.push(notice));
    assert.deepEqual(
      await Promise.all([worker.call("afterNextSum"), worker.call("add", 50, 2), worker.call("add", 1, 1)]),
      ["late", 52, 2],
    );
    assert.deepEqual(notices, ["adding 50 and 2", "adding 1 and 1"]);
    worker.kill();
  });

  test("the error of a function fails its call alone, with its reason", async () => {
    const worker = start();
    await assert.rejects(worker.call("refuse"), { reason: "DISK_FULL", message: "worker 1: there is no room" });
    assert.equal(await worker.call("add", 1, 2), 3);
    worker.kill();
  });

  test("when the process ends, pending and later calls fail", async () => {
    const worker = start();
    const pending = worker.call("never");
    const ended = { reason: "INTERNAL", message: "worker 1 ended with exit code 3" };
    await Promise.all([assert.rejects(pending, ended), assert.rejects(worker.call("end", 3), ended)]);
    await assert.rejects(worker.call("add", 1, 2), ended);
  });
}
