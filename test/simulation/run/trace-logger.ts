import { type Logger, silentLogger } from "../../../src/base/ports.js";
import type { Timeline } from "../../../src/testing/kernel/timeline.js";

/** A logger that writes the log lines of a broker to the trace, if the trace keeps lines, and counts them. */
export function traceLogger(world: Timeline, name: string, logged?: Record<string, number>): Logger {
  if (!world.trace.isReadable && logged === undefined) return silentLogger;
  const write =
    (level: string) =>
    (fields: object, message: string): void => {
      if (logged !== undefined) logged[message] = (logged[message] ?? 0) + 1;
      world.log(name, () => `${level}: ${message} ${textOf(fields)}`);
    };
  const logger: Logger = {
    debug: () => undefined,
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
    child: () => logger,
  };
  return logger;
}

const textOf = (fields: object): string =>
  Object.entries(fields)
    .map(([key, value]) => `${key}=${value instanceof Error ? value.message : JSON.stringify(value)}`)
    .join(" ");
