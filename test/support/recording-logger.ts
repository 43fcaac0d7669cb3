import type { Logger } from "../../src/base/ports.ts";

/** Returns a logger that adds its warnings and errors to `warnings`. */
export function recordingLogger(warnings: string[]): Logger {
  const logger: Logger = {
    debug() {},
    info() {},
    warn: (fields, message) => warnings.push(`${message}: ${JSON.stringify(fields)}`),
    error: (fields, message) => warnings.push(`${message}: ${JSON.stringify(fields)}`),
    child: () => logger,
  };
  return logger;
}
