import { fileURLToPath } from "node:url";
import { survivalTest } from "./survive.js";

const PROGRAM = fileURLToPath(new URL("node/mqttjs-driver.js", import.meta.url));

survivalTest((stage, title, args) => stage.start(title, [process.execPath, PROGRAM, ...args]));
