import { CERTIFICATE_WARNING_MS } from "../../../base/limits.ts";
import { formatDuration } from "../../../base/text/format.ts";
import type { BrokerReport, CertificateReport } from "../../../core/links/broker-report.ts";
import type { Findings } from "./findings.ts";
import type { Problem } from "./problem.ts";

/** A problem of one broker, before it is joined with the same problem of other brokers. */
interface Finding extends Pick<Problem, "kind" | "remedy"> {
  /** Completes the summary. @param brokers `broker 1` or `brokers 1, 2` */
  summary(brokers: string, isOne: boolean): string;
}

/**
 * Finds brokers that are open to their network, and certificates that expire. Brokers usually share settings and
 * expiry, so one problem names all of them.
 */
export function* securityProblems({ now, seen }: Findings): Iterable<Problem> {
  const joined = new Map<string, { readonly finding: Finding; readonly nodeIds: number[] }>();
  for (const { info, report } of now.brokers) {
    if (report === undefined) continue;
    for (const finding of [...expiring(report.certificates, now.measuredMs), ...insecure(report)]) {
      const text = finding.summary("", true);
      joined.set(text, { finding, nodeIds: [...(joined.get(text)?.nodeIds ?? []), info.nodeId] });
    }
  }
  for (const { finding, nodeIds } of joined.values()) {
    const [nodeId, ...others] = nodeIds;
    const isOne = others.length === 0;
    const summary = finding.summary(`${isOne ? "broker" : "brokers"} ${nodeIds.join(", ")}`, isOne);
    const sinceMs = Math.min(...nodeIds.map((each) => seen.since(`${finding.kind} at broker ${each}`)));
    yield {
      kind: finding.kind,
      summary,
      remedy: finding.remedy,
      sinceMs,
      ...(isOne && nodeId !== undefined && { nodeId }),
    };
  }
}

function* insecure({ lacksTls, lacksLogins }: BrokerReport): Iterable<Finding> {
  if (!lacksTls && !lacksLogins) return;
  const missing = [...(lacksTls ? ["TLS"] : []), ...(lacksLogins ? ["logins"] : [])].join(" or ");
  const settings = [
    ...(lacksTls ? ["`tls.mode: require` with a certificate"] : []),
    ...(lacksLogins ? ["`auth.mode: required`"] : []),
  ].join(" and ");
  yield {
    kind: "BROKER_INSECURE",
    summary: (brokers, isOne) =>
      `B${brokers.slice(1)} ${isOne ? "listens beyond loopback and does" : "listen beyond loopback and do"} ` +
      `not require ${missing}`,
    remedy: `Change to ${settings}, in the steps of docs/operate/security.md`,
  };
}

/** The authority of users is usually that of the brokers, so only the one that expires first is named. */
function* expiring(certificates: readonly CertificateReport[], nowMs: number): Iterable<Finding> {
  for (const isOwn of [true, false]) {
    const expiresMs = Math.min(
      ...certificates.filter(({ kind }) => (kind === "broker") === isOwn).map((each) => each.expiresMs),
    );
    const leftMs = expiresMs - nowMs;
    if (leftMs > CERTIFICATE_WARNING_MS) continue;
    const day = new Date(expiresMs).toISOString().slice(0, 10);
    const when = (isOne: boolean): string =>
      leftMs <= 0 ? `expired on ${day}` : `${isOne ? "expires" : "expire"} on ${day}, in ${formatDuration(leftMs)}`;
    yield {
      kind: leftMs <= 0 ? "CERTIFICATE_EXPIRED" : "CERTIFICATE_EXPIRING",
      summary: (brokers, isOne) =>
        isOwn
          ? `The ${isOne ? "certificate" : "certificates"} of ${brokers} ${when(isOne)}`
          : `An authority of ${brokers} ${when(true)}`,
      remedy: isOwn
        ? "Run `quire certs renew`, and copy the new files to the brokers, which load them without a restart"
        : "Run `quire certs renew --authority`, and copy the new files to all brokers and clients",
    };
  }
}
