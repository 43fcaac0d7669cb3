/** What the loads in Java share. */
import { spawnSync } from "node:child_process";
import { createInterface } from "node:readline";
import { type Program, runProgram } from "./programs.js";

const JAVA_VERSION_MIN = 17;

export function missingJava(): string | undefined {
  const version = Number(/^javac (\d+)/.exec(spawnSync("javac", ["-version"], { encoding: "utf8" }).stdout ?? "")?.[1] ?? 0);
  if (version < JAVA_VERSION_MIN) return `needs a JDK ${JAVA_VERSION_MIN} or later`;
  return spawnSync("mvn", ["-version"]).status === 0 ? undefined : "needs Maven, which downloads the jars";
}

/** Returns a function that sends a line to the program, which answers with a line of JSON. */
export function askerOf<Answer>(java: Program, name: string): (command: string) => Promise<Answer> {
  const answers = createInterface(java.stdout)[Symbol.asyncIterator]();
  return async (command) => {
    java.stdin.write(`${command}\n`);
    const answer = await answers.next();
    if (answer.done === true) throw new Error(`${name} has ended without an answer to "${command}"`);
    // Writes that are left in the page cache would slow down the next side.
    await runProgram("sync", []);
    return JSON.parse(answer.value);
  };
}
