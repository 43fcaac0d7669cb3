import { type Logger, silentLogger } from "../../../src/base/ports.ts";
import type { Timeline } from "../../../src/testing/kernel/timeline.ts";

/** A logger that writes the log lines of a broker to the trace, if the trace keeps lines. */
export function traceLogger(world: Timeline, name: string, onLine?: (message: string) => void): Logger {
  if (!world.trace.isReadable && onLine === undefined) return silentLogger;
  const write =
    (level: string) =>
    (fields: object, message: string): void => {
      onLine?.(message);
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
