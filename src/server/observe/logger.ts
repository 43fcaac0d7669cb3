/** The logger of a broker process. Writes JSON lines for machines or short lines for people. */
import { createRequire } from "node:module";
import { Writable } from "node:stream";
import { type DestinationStream, pino, stdTimeFunctions } from "pino";
import type Pretty from "pino-pretty";
import { MIB } from "../../base/limits.ts";
import type { Logger } from "../../base/ports.ts";
import { describeError } from "./describe-error.ts";

export interface LoggerOptions {
  readonly level: "debug" | "info" | "warn" | "error";
  /** `auto`: `pretty` if the output is a terminal, otherwise `json`. */
  readonly format: "auto" | "json" | "pretty";
  /** Default: standard output. */
  readonly output?: Output;
}

type Output = Pick<Writable, "write" | "writableLength"> & { readonly isTTY?: boolean };

/** While at least this many bytes wait to be written to the output, further lines are dropped. */
const WAITING_BYTES_MAX = MIB;

/**
 * Creates a logger whose methods pass each line to the output before they return, so that the last lines before a crash
 * are not lost.
 */
export function createLogger({ level, format, output = process.stdout }: LoggerOptions): Logger {
  const forPeople = format === "pretty" || (format === "auto" && output.isTTY === true);
  const lines = bounded(output);
  const destination = forPeople ? prettyStream(lines, output.isTTY === true) : lines;
  return pino(
    {
      level,
      base: null,
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: describeError },
    },
    destination,
  );
}

/**
 * Returns a stream that passes lines to the output. While too many lines wait in the output's buffer, the stream drops
 * further ones.
 */
const bounded = (output: Output): Writable =>
  new Writable({
    write(line: Buffer, _encoding, done) {
      if (output.writableLength < WAITING_BYTES_MAX) output.write(line);
      done();
    },
  });

/** Formats lines in this thread, because a worker thread could lose the last lines when the process ends. */
function prettyStream(destination: Writable, colorize: boolean): DestinationStream {
  // Loaded here, because most brokers write JSON.
  const pretty = createRequire(import.meta.url)("pino-pretty") as typeof Pretty;
  return pretty({
    destination,
    sync: true,
    singleLine: true,
    colorize,
    translateTime: "SYS:HH:MM:ss.l",
    ignore: "pid,hostname",
    errorLikeObjectKeys: [],
  });
}
