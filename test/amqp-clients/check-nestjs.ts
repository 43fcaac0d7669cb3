import assert from "node:assert/strict";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { sourceOf } from "./source-of.ts";
import { stageTest } from "./stage.ts";
import { type Driver, QUEUE, SURVIVES, survive } from "./survive.ts";

const driver: Driver = (stage, command, args) =>
  stage.start(command, [process.execPath, sourceOf("node/nestjs-driver.mjs"), command, ...args], {
    cwd: CLIENT_FOLDER,
  });

stageTest(SURVIVES, (stage) => survive(stage, driver));

stageTest("a request through one broker is answered by a service on another", async (stage) => {
  const service = driver(stage, "consume", [stage.urlOf(1), QUEUE]);
  await stage.until("the service listens", () => service.events("listening").length > 0);
  assert.match(await driver(stage, "request", [stage.urlOf(2), QUEUE]).finish(), /^answers 2,4,6$/m);
});
