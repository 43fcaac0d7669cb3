/** Checks what the resolution of the settings does not refuse: an open broker, and the expiry of certificates. */
import { formatDuration } from "../../base/text/format.js";
import { exposureOf } from "../../server/config/exposure.js";
import type { Config } from "../../server/config/settings.js";
import type { CertificateExpiry } from "../../wire/tls/check-material.js";
import { type Finding, ok, warning } from "./finding.js";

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
