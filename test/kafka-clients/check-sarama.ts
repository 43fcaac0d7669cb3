import { join } from "node:path";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { COMPRESSIONS, type Driver, driverArguments, nameOf, runPipeline } from "./pipeline.ts";
import { stageTest } from "./stage.ts";

const driver: Driver = (stage, command, task) =>
  stage.start(nameOf(command, task), [join(CLIENT_FOLDER, "driver"), ...driverArguments(command, task)]);

stageTest(
  "all compressions, groups with old and new requests, and transactions lose nothing and repeat nothing committed while brokers are killed",
  (stage) =>
    runPipeline(stage, {
      driver,
      compressions: COMPRESSIONS,
      groups: { Old: { version: "2.1.0" }, Recent: { version: "4.0.0" } },
    }),
);
