import { join } from "node:path";
import { stageTest } from "./stage.ts";
import { type Driver, SURVIVES, survive } from "./survive.ts";

const PROGRAM = join(import.meta.dirname, "node/amqplib-driver.ts");

const driver: Driver = (stage, command, args) => stage.start(command, [process.execPath, PROGRAM, command, ...args]);

stageTest(SURVIVES, (stage) => survive(stage, driver));
