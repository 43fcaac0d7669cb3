import { startJava } from "../support/outside-clients/start-java.ts";
import { survivalTest } from "./survive.ts";

survivalTest((stage, title, args) => startJava(stage, title, ["HiveDriver", ...args]));
