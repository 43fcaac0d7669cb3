import type { Logger } from "./ports.ts";

/** For each logger. Clients can invent keys, such as those of a policy. */
export const WARNED_KEYS_MAX = 100;

const warned = new WeakMap<Logger, Set<string>>();

/** Logs a warning unless this logger has had one with the same key. It is for accepted requests that have no effect. */
export function warnOnce(logger: Logger, key: string, fields: object, message: string): void {
  const keys = warned.getOrInsertComputed(logger, () => new Set());
  if (keys.has(key) || keys.size >= WARNED_KEYS_MAX) return;
  keys.add(key);
  logger.warn(fields, message);
}
