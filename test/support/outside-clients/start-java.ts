import { delimiter, join } from "node:path";
import { CLIENT_FOLDER, type ClientStage } from "./client-stage.js";
import type { Program, ProgramOptions } from "./program.js";

const EXIT_CODE_OF_SIGTERM = 143;

export function startJava(stage: ClientStage, name: string, mainAndArguments: readonly string[], options: ProgramOptions = {}): Program {
  // These programs run briefly, so a quick start matters more than compiled code.
  const flags = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx512m", `-Djava.io.tmpdir=${stage.folder}`];
  const logging = [
    `-Dorg.slf4j.simpleLogger.defaultLogLevel=${process.env["KEEP_LOGS"] === "true" ? "info" : "warn"}`,
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
  ];
  const command = ["java", ...flags, ...logging, "-cp", [CLIENT_FOLDER, join(CLIENT_FOLDER, "*")].join(delimiter), ...mainAndArguments];
  return stage.start(name, command, { stoppedCode: EXIT_CODE_OF_SIGTERM, ...options });
}
