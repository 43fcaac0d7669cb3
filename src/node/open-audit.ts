import type { Clock, Logger } from "../base/ports.js";
import type { Config } from "../server/config/settings.js";
import { AuditFile } from "../server/observe/audit-file.js";
import type { Audit } from "../server/security/audit.js";
import { AuditLog } from "../server/security/audit-log.js";

export interface OpenAudit {
  readonly audit: Audit;
  close(): Promise<void>;
}

/**
 * Opens the audit log in `audit.file`. Without this setting, its lines go to the broker's log, unless `auth.mode` is
 * off.
 *
 * @throws QuireError INVALID_SETTING
 */
export async function openAudit(
  { audit, auth, nodeId }: Config,
  clock: Clock,
  brokerLogger: Logger,
): Promise<OpenAudit> {
  if (audit.file === "" && auth.mode === "off") return { audit: () => {}, close: async () => {} };
  const logger = brokerLogger.child({ part: "audit" });
  const file = audit.file === "" ? undefined : await AuditFile.open(audit.file, logger);
  const log = new AuditLog(clock, (line) => {
    if (file === undefined) logger.info(line, "audit");
    else file.write({ time: new Date(clock.wallMs()).toISOString(), nodeId, ...line });
  });
  return {
    audit: log.record,
    async close() {
      log.flush();
      await file?.close();
    },
  };
}
