import { fileURLToPath } from "node:url";
import { survivalTest } from "./survive.ts";

const PROGRAM = fileURLToPath(new URL("node/mqttjs-driver.ts", import.meta.url));

survivalTest((stage, title, args) => stage.start(title, [process.execPath, PROGRAM, ...args]));
