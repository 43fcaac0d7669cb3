/** Starts the programs of Kafka's jars. */
import assert from "node:assert/strict";
import { delimiter, join } from "node:path";
import type { Program, ProgramOptions } from "./program.js";
import { CLIENT_FOLDER, type Stage } from "./stage.js";

export const TOOLS = "org.apache.kafka.tools";
const EXIT_CODE_OF_SIGTERM = 143;

export function startJava(stage: Stage, name: string, mainAndArguments: readonly string[], options: ProgramOptions = {}): Program {
  // These programs run briefly, so a quick start matters more than compiled code.
  const flags = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx512m", `-Djava.io.tmpdir=${stage.folder}`];
  const logging = [
    `-Dorg.slf4j.simpleLogger.defaultLogLevel=${process.env["KEEP_LOGS"] === "true" ? "info" : "warn"}`,
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
  ];
  const command = ["java", ...flags, ...logging, "-cp", [CLIENT_FOLDER, join(CLIENT_FOLDER, "*")].join(delimiter), ...mainAndArguments];
  return stage.start(name, command, { stoppedCode: EXIT_CODE_OF_SIGTERM, ...options });
}

/** Runs a tool whose arguments are separated by spaces, checks its exit code, and returns its output. */
export type RunTool = (tool: string, args: string, options?: { readonly input?: string; readonly code?: number }) => Promise<string>;

/** Starts one JVM for any number of command line tools, which all get these addresses. */
export function startTools(stage: Stage, brokers = stage.brokers): RunTool {
  const jvm = startJava(stage, "tools", ["Tools"]);
  return async (tool, args, { input = "", code = 0 } = {}) => {
    jvm.lines.length = 0;
    const className = tool.startsWith("kafka.") ? tool : `${TOOLS}.${tool}`;
    jvm.write(`${[className, input, "--bootstrap-server", brokers, ...args.split(" ")].join("\t")}\n`);
    await stage.until(`${tool} ${args} ends`, () => jvm.events("exit ").length > 0);
    const output = jvm.lines.filter((line) => !line.startsWith("exit ")).join("\n");
    assert.deepEqual(jvm.events("exit "), [[code]], `${tool} ${args}:\n${output}`);
    return output.trim();
  };
}
