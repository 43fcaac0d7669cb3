import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { type Program, startProgram } from "../programs.ts";

const START_MS_MAX = 180_000;

const isListening = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => resolve(socket.destroy().destroyed)).on("error", () =>
      resolve(false),
    );
  });

/** Starts a program, and waits until it listens on the port. */
export async function startServer(
  program: string,
  args: readonly string[],
  port: number,
  environment?: NodeJS.ProcessEnv,
): Promise<Program> {
  const server = startProgram(program, args, environment);
  server.stdout.resume();
  for (const endMs = performance.now() + START_MS_MAX; !(await isListening(port)); await sleep(200)) {
    if (server.exitCode !== null || performance.now() > endMs) throw new Error(`${program} did not start`);
  }
  return server;
}
