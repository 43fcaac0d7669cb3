import { join } from "node:path";
import { survivalTest } from "./survive.ts";

const PROGRAM = join(import.meta.dirname, "node/mqttjs-driver.ts");

survivalTest((stage, title, args) => stage.start(title, [process.execPath, PROGRAM, ...args]));
