import type { QuireError } from "../../base/errors.ts";
import { type Logger, silentLogger } from "../../base/ports.ts";

/**
 * Reports a problem of a group that lasts until a person acts. No promise rejects in this case, so a client without a
 * logger uses a warning of the process.
 */
export function warnVisibly(
  logger: Logger,
  { group, error }: { readonly group: string; readonly error: QuireError },
  message: string,
): void {
  if (logger !== silentLogger) logger.warn({ group, error: error.message }, message);
  else
    process.emitWarning(`group ${group}: ${message}: ${error.message}`, { type: "QuireWarning", code: error.reason });
}
