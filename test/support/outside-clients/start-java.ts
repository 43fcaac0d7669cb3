import { delimiter, join } from "node:path";
import { CLIENT_FOLDER, type ClientStage } from "./client-stage.ts";
import type { Program, ProgramOptions } from "./program.ts";

const EXIT_CODE_OF_SIGTERM = 143;

export function startJava(
  stage: ClientStage,
  name: string,
  mainAndArguments: readonly string[],
  options: ProgramOptions = {},
): Program {
  return stage.start(name, [...javaCommand(CLIENT_FOLDER, stage.folder), ...mainAndArguments], {
    stoppedCode: EXIT_CODE_OF_SIGTERM,
    ...options,
  });
}

/** Returns a command that lacks only the main class and its arguments. */
export function javaCommand(classFolder: string, temporaryFolder: string): string[] {
  // These programs run briefly, so a quick start matters more than compiled code.
  const flags = [
    "-XX:TieredStopAtLevel=1",
    "-XX:+UseSerialGC",
    "-XX:-UsePerfData",
    "-Xmx512m",
    `-Djava.io.tmpdir=${temporaryFolder}`,
  ];
  const logging = [
    `-Dorg.slf4j.simpleLogger.defaultLogLevel=${process.env["KEEP_LOGS"] === "true" ? "info" : "warn"}`,
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
  ];
  return ["java", ...flags, ...logging, "-cp", [classFolder, join(classFolder, "*")].join(delimiter)];
}
