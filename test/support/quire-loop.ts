/** The program of `reused-quire.ts`: runs one command line after another, as its parent sends them. */
import { once } from "node:events";
import { Readable } from "node:stream";
import { runCommandLine } from "../../src/cli/command-line/run-command-line.js";
import type { QuireResult } from "./run-quire.js";

export interface CommandLine {
  readonly args: readonly string[];
  readonly input: string | Uint8Array;
  readonly folder: string;
  /** Whether the command believes that a user types the input. */
  readonly isTerminal: boolean;
}

/** The size of a pipe's buffer, so that large input arrives in pieces. */
const CHUNK_BYTES = 65_536;

const written = { stdout: "", stderr: "" };
for (const name of ["stdout", "stderr"] as const) {
  Object.assign(process[name], { _writev: undefined });
  process[name]._write = (chunk: Buffer | string, _encoding, done) => {
    written[name] += chunk.toString();
    done();
  };
}

function* chunksOf(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield bytes.subarray(at, at + CHUNK_BYTES);
}

async function run({ args, input, folder, isTerminal }: CommandLine): Promise<QuireResult> {
  process.chdir(folder);
  Object.defineProperty(process, "stdin", { configurable: true, value: Readable.from(chunksOf(Buffer.from(input)), { objectMode: false }) });
  process.stdin.isTTY = isTerminal;
  Object.assign(written, { stdout: "", stderr: "" });
  // A command has ended when its own process would end, so one that leaves a timer or a connection behind still hangs.
  process.channel?.unref();
  await runCommandLine(args);
  await once(process, "beforeExit");
  process.channel?.ref();
  const code = process.exitCode ?? 0;
  process.exitCode = undefined;
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.removeAllListeners(signal);
  return { code, ...written };
}

process.on("message", async (commandLine: CommandLine) => process.send?.(await run(commandLine)));
