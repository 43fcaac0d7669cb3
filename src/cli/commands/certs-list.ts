import { systemClock } from "../../base/system-ports.js";
import { formatDuration } from "../../base/text/format.js";
import { readCertificate } from "../certs/certificate.js";
import { authorityFiles, holderName, readAuthorities, readIssued } from "../certs/certificate-folder.js";
import { folderOption } from "../certs/certificate-options.js";
import { formatDay } from "../certs/print-written.js";
import { command } from "../command-line/command.js";
import { jsonOption } from "../options/shared-options.js";
import { print, printJson, table } from "../output/print.js";

export const certsListCommand = command({
  usage: "certs list",
  summary: "Show the certificates in a folder, and when they expire",
  options: { ...folderOption, ...jsonOption },
  examples: [["$0 certs list", "quire cluster status warns about the certificates that the brokers really use"]],
  async run({ folder, json }) {
    const { trusted, signing, next } = readAuthorities(folder);
    const roleOf = (certificate: string): string =>
      certificate === signing.certificate
        ? "authority"
        : certificate === next?.certificate
          ? "next authority"
          : "old authority";
    const authorities = trusted.map((certificate) => {
      const { issuer, expiresMs } = readCertificate(certificate);
      return { holder: roleOf(certificate), hosts: [], issuer, expiresMs, path: authorityFiles(folder).caFile };
    });
    const issued = readIssued(folder).map(({ holder, issuer, expiresMs, files }) => ({
      holder: holderName(holder),
      hosts: holder.kind === "broker" ? holder.hosts : [],
      issuer,
      expiresMs,
      path: files.certFile,
    }));
    const certificates = [...authorities, ...issued];
    if (json) return printJson({ certificates });
    const rows = certificates.map(({ holder, hosts, issuer, expiresMs }) => [
      holder,
      formatDay(expiresMs),
      timeLeft(expiresMs),
      issuer,
      hosts.join(", "),
    ]);
    print(table(["HOLDER", "EXPIRES", "LEFT", "ISSUED BY", "HOSTS"], rows));
  },
});

function timeLeft(expiresMs: number): string {
  const leftMs = expiresMs - systemClock.wallMs();
  return leftMs > 0 ? formatDuration(leftMs) : "expired";
}
