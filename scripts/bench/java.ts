/** What the loads in Java share. */
import { spawnSync } from "node:child_process";
import { lineAsker, type Program, runProgram } from "./programs.ts";

const JAVA_VERSION_MIN = 25;

export function missingJava(): string | undefined {
  const version = Number(
    /^javac (\d+)/.exec(spawnSync("javac", ["-version"], { encoding: "utf8" }).stdout ?? "")?.[1] ?? 0,
  );
  if (version < JAVA_VERSION_MIN) return `needs a JDK ${JAVA_VERSION_MIN} or later`;
  return spawnSync("mvn", ["-version"]).status === 0 ? undefined : "needs Maven, which downloads the jars";
}

/**
 * Like `lineAsker`, with a sync after each answer. Writes that are left in the page cache would slow down the next
 * side.
 */
export function askerOf<Answer>(java: Program, name: string): (command: string) => Promise<Answer> {
  const ask = lineAsker<Answer>(java, name);
  return async (command) => {
    const answer = await ask(command);
    await runProgram("sync", []);
    return answer;
  };
}
