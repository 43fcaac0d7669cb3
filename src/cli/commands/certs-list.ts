import { systemClock } from "../../base/system-ports.ts";
import { formatDuration } from "../../base/text/format.ts";
import { readCertificate } from "../certs/certificate.ts";
import { authorityFiles, holderName, readAuthorities, readIssued } from "../certs/certificate-folder.ts";
import { folderOption } from "../certs/certificate-options.ts";
import { formatDay } from "../certs/print-written.ts";
import { command } from "../command-line/command.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, table } from "../output/print.ts";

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
