import assert from "node:assert/strict";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { sourceOf } from "./installations.ts";
import { commitProgress } from "./progress.ts";
import { PARTITIONS, stageTest } from "./stage.ts";

stageTest(
  "a worker creates its topics and counts words, and the next one continues with its table and offsets",
  async (stage) => {
    await stage.createTopics("Input", "Output");
    const expected: string[] = [];
    for (const run of [1, 2]) {
      const env = { PYTHONPATH: CLIENT_FOLDER, BROKERS: stage.brokers };
      const worker = stage.start(
        "faust",
        ["python3", "-B", sourceOf("python/faust_words.py"), "worker", "--without-web", "-l", "info"],
        {
          cwd: stage.folder,
          env,
        },
      );
      // After restoring a table, Faust resumes its input before it seeks, and may process waiting records twice.
      await stage.until("the worker is ready", () => worker.lastOutput.includes("Worker ready"));
      for (const partition of PARTITIONS) {
        for (const count of [2 * run - 1, 2 * run]) {
          await stage.quire.topic("Input").send(`word${partition}`, { partition });
          expected.push(`word${partition} ${count}`);
        }
      }
      const lastOffsets = new Map(PARTITIONS.map((partition) => [partition, 2 * run - 1]));
      await stage.until("the worker has committed", () =>
        commitProgress(stage, "Words", "Input").hasPassed(lastOffsets),
      );
      await worker.stop();
      assert.deepEqual((await stage.read("Output")).map(({ value }) => value).sort(), expected.sort());
    }
  },
);
