import { join } from "node:path";
import { type Driver, driverArguments, nameOf, runPipeline } from "./pipeline.ts";
import { stageTest } from "./stage.ts";

const PROGRAM = join(import.meta.dirname, "node/kafkajs-driver.ts");
const driver: Driver = (stage, command, task) =>
  stage.start(nameOf(command, task), [process.execPath, PROGRAM, ...driverArguments(command, task)]);

stageTest(
  "a producer, a group and transactions lose nothing and repeat nothing committed while brokers are killed",
  (stage) => runPipeline(stage, { driver, compressions: ["none", "gzip"], groups: { Group: {} } }),
);
