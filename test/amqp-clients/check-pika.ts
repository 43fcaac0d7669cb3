import assert from "node:assert/strict";
import { Guide } from "../support/guide.ts";
import { stageTest } from "./stage.ts";
import { SURVIVES, survive } from "./survive.ts";

stageTest(SURVIVES, (stage) =>
  survive(stage, (_, command, args) => stage.startPython(command, ["-m", "pika_driver", command, ...args])),
);

stageTest("the program of the guide publishes a message that Quire's clients can read", async (stage) => {
  const guide = new Guide("docs/move-in/rabbitmq.md", "python");
  const program = guide.take("import pika", { "amqp://guest:guest@localhost:5672": stage.urlOf(1) });
  guide.assertAllRun();

  await stage.startPython("guide", ["-c", program]).finish();

  const bodies = [];
  for await (const { valueBytes } of stage.quire.topic("orders").read({ to: "latest" }))
    bodies.push(String(valueBytes));
  assert.deepEqual(bodies, ["hello"]);
});
