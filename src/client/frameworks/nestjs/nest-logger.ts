import { Logger as NestLogger } from "@nestjs/common";
import type { Logger } from "../../../base/ports.ts";

/** Returns a logger for the client that writes to the application's logger. */
export function nestLogger(bound: object = {}): Logger {
  const logger = new NestLogger("Quire");
  const line = (fields: object, message: string): string =>
    `${message} ${JSON.stringify({ ...bound, ...fields }, printable)}`;
  return {
    // Nest prints all levels by default, and the client's debug messages are too many for that.
    debug: () => {},
    info: (fields, message) => logger.log(line(fields, message)),
    warn: (fields, message) => logger.warn(line(fields, message)),
    error: (fields, message) => logger.error(line(fields, message)),
    child: (fields) => nestLogger({ ...bound, ...fields }),
  };
}

const printable = (_name: string, value: unknown): unknown =>
  value instanceof Error || typeof value === "bigint" ? String(value) : value;
