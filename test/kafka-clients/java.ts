/** Starts the command line tools of Kafka's jars. */
import assert from "node:assert/strict";
import { startJava } from "../support/outside-clients/start-java.ts";
import type { Stage } from "./stage.ts";

export const TOOLS = "org.apache.kafka.tools";

/** Runs a tool whose arguments are separated by spaces, checks its exit code, and returns its output. */
export type RunTool = (
  tool: string,
  args: string,
  options?: { readonly input?: string; readonly code?: number },
) => Promise<string>;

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
