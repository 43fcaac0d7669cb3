/** The program of `reused-quire.ts`: runs one command line after another, as its parent sends them. */
import { once } from "node:events";
import { extname } from "node:path";
import { Readable } from "node:stream";
import { pathToFileURL } from "node:url";
import { QUIRE } from "./run-quire.ts";

export interface CommandLine {
  readonly args: readonly string[];
  readonly input: string | Uint8Array;
  readonly folder: string;
  /** Further variables, for this command only. */
  readonly environment: Readonly<Record<string, string>>;
  /** Whether the command believes that a user types the input. */
  readonly isTerminal: boolean;
  /** Whether the command believes that a user reads the output. */
  readonly hasScreen: boolean;
}

/** A piece of output, or the end of a command. */
export type LoopMessage =
  { readonly stream: "stdout" | "stderr"; readonly text: string } | { readonly code: number | string };

/** The size of a pipe's buffer, so that large input arrives in pieces. */
const CHUNK_BYTES = 65_536;

let runs = 0;

const send = (message: LoopMessage): void => void process.send?.(message);

for (const stream of ["stdout", "stderr"] as const) {
  // Each run of the program adds a listener.
  process[stream].setMaxListeners(0);
  Object.assign(process[stream], { _writev: undefined });
  process[stream]._write = (chunk: Buffer | string, _encoding, done) => {
    send({ stream, text: chunk.toString() });
    done();
  };
}

function* chunksOf(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) yield bytes.subarray(at, at + CHUNK_BYTES);
}

async function run({ args, input, folder, environment, isTerminal, hasScreen }: CommandLine): Promise<void> {
  process.chdir(folder);
  Object.defineProperty(process, "stdin", {
    configurable: true,
    value: Readable.from(chunksOf(Buffer.from(input)), { objectMode: false }),
  });
  process.stdin.isTTY = isTerminal;
  process.stdout.isTTY = hasScreen;
  const inherited = { ...process.env };
  Object.assign(process.env, environment);
  // A command has ended when its own process would end, so one that leaves a timer or a connection behind still hangs.
  process.channel?.unref();
  process.argv.splice(2, Number.POSITIVE_INFINITY, ...args);
  // A new query makes Node evaluate the program again, but not the modules that it imports.
  await import(new URL(`main${extname(QUIRE)}?${++runs}`, pathToFileURL(QUIRE)).href);
  await once(process, "beforeExit");
  process.channel?.ref();
  const code = process.exitCode ?? 0;
  process.exitCode = undefined;
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.removeAllListeners(signal);
  for (const name of Object.keys(environment)) delete process.env[name];
  Object.assign(process.env, inherited);
  send({ code });
}

process.on("message", run);
