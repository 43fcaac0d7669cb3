/** Checks what valid settings still allow: an open broker, idle cores, and expiring certificates. */
import { join } from "node:path";
import { formatBytes, formatDuration } from "../../base/text/format.ts";
import { fittingProcesses, type MachineSize } from "../../node/machine-size.ts";
import { exposureOf } from "../../server/config/exposure.ts";
import { PROCESSES_FILE } from "../../server/config/machine-brokers.ts";
import type { Config } from "../../server/config/settings.ts";
import type { CertificateExpiry } from "../../wire/tls/check-material.ts";
import { type Finding, ok, warning } from "./finding.ts";

const EXPIRY_NOTICE_MS = 30 * 86_400_000;

export function checkSettings(config: Config): Finding {
  const { addresses, lacksTls, lacksLogins } = exposureOf(config);
  if (!lacksTls && !lacksLogins) return ok("settings", "valid");
  const missing = [...(lacksTls ? ["TLS"] : []), ...(lacksLogins ? ["logins"] : [])].join(" and ");
  return warning("settings", `the broker listens at ${addresses.join(", ")} without requiring ${missing}`, {
    meaning: "Everybody in its network may be able to read, change and delete its data.",
    remedy: "Set tls.mode to require and auth.mode to required, in the steps of docs/operate/security.md.",
  });
}

/** Warns if the machine has cores and memory for twice as many brokers. A smaller gain is not worth a restart. */
export function checkCores(config: Config, size: MachineSize): Finding[] {
  const { processes, dataFolder } = config;
  const fitting = fittingProcesses(size, config.memoryBytes);
  // A broker that only its own machine reaches shares the cores with its clients.
  const isLocal = exposureOf(config).addresses.length === 0;
  if (isLocal || fitting < 2 * processes) return [];
  const summary =
    `${size.cores} cores and ${formatBytes(size.memoryBytes)} of memory are enough for ${fitting} brokers, ` +
    `but processes is ${processes}`;
  const change = config.hasAutoProcesses
    ? `Delete ${join(dataFolder, PROCESSES_FILE)}, so that auto chooses again, or set processes to ${fitting}.`
    : "Set processes to auto, unless other programs need these cores.";
  return [
    warning("cores", summary, {
      meaning: "A broker uses about one and a half cores, so the other cores stay idle under any load.",
      remedy: `${change} docs/operate/scaling.md lists what to check before the restart.`,
    }),
  ];
}

/** The certificates have passed the checks of a start, so none has expired. */
export function checkExpiries(expiries: readonly CertificateExpiry[], nowMs: number): Finding[] {
  // The authorities of brokers and users are often in the same file.
  return [...new Map(expiries.map((expiry) => [expiry.file, expiry])).values()].map(({ kind, file, expiresMs }) => {
    const summary = `${file} is valid for ${formatDuration(expiresMs - nowMs)}`;
    if (expiresMs - nowMs > EXPIRY_NOTICE_MS) return ok("certificates", summary);
    return warning("certificates", summary, {
      meaning: "After that, connections with TLS fail, and the broker does not start.",
      remedy: "Renew it where the folder quire-cluster is, and copy the files that the command names.",
      command: kind === "broker" ? "quire certs renew" : "quire certs renew --authority",
    });
  });
}
