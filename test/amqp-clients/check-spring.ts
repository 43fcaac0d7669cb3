import assert from "node:assert/strict";
import { startJava } from "../support/outside-clients/start-java.ts";
import { stageTest } from "./stage.ts";
import { type Driver, QUEUE, SURVIVES, survive } from "./survive.ts";

const driver: Driver = (stage, command, args) => startJava(stage, command, ["SpringDriver", command, ...args]);

stageTest(SURVIVES, (stage) => survive(stage, driver));

stageTest(
  "a transacted listener replies and publishes, and its rejection publishes only a dead letter",
  async (stage) => {
    assert.equal(await driver(stage, "features", [stage.urlOf(1), QUEUE]).finish(), "GOOD\ncopy of good\nbad rejected");
  },
);
