import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { sourceOf } from "./installations.ts";
import { COMPRESSIONS, type Driver, driverArguments, nameOf, runPipeline } from "./pipeline.ts";
import { stageTest } from "./stage.ts";

const driver: Driver = (stage, command, task) =>
  stage.start(
    nameOf(command, task),
    [process.execPath, sourceOf("node/platformatic-driver.mjs"), ...driverArguments(command, task)],
    { cwd: CLIENT_FOLDER },
  );

stageTest(
  "compressions, groups of both protocols, and transactions lose nothing and repeat nothing committed while brokers are killed",
  (stage) => {
    // The library takes zstd from Node, which has it from version 22.15.
    const compressions = COMPRESSIONS.filter((name) => name !== "zstd");
    return runPipeline(stage, {
      driver,
      compressions,
      groups: { Classic: {}, New: { groupProtocol: "consumer" } },
    });
  },
);
