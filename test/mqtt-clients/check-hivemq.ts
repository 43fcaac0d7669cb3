import { startJava } from "../support/outside-clients/start-java.js";
import { survivalTest } from "./survive.js";

survivalTest((stage, title, args) => startJava(stage, title, ["HiveDriver", ...args]));
