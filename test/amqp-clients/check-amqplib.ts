import { fileURLToPath } from "node:url";
import { stageTest } from "./stage.ts";
import { type Driver, SURVIVES, survive } from "./survive.ts";

const PROGRAM = fileURLToPath(new URL("node/amqplib-driver.ts", import.meta.url));

const driver: Driver = (stage, command, args) => stage.start(command, [process.execPath, PROGRAM, command, ...args]);

stageTest(SURVIVES, (stage) => survive(stage, driver));
