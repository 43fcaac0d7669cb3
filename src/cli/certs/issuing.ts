/** Issues and renews the certificates of brokers and users in a folder (certificate-folder.ts). */

import { createPublicKey } from "node:crypto";
import { existsSync } from "node:fs";
import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import {
  createKey,
  type Holder,
  type Identity,
  issueCertificate,
  readCertificate,
  type Validity,
} from "./certificate.ts";
import { type HolderFiles, holderFiles, holderName, type Issued, readAuthorities } from "./certificate-folder.ts";
import { certsCommand } from "./certificate-options.ts";
import { createFolder, namesIn, orRefuse, readText, type WrittenFile, writeText } from "./files.ts";

/**
 * Makes the folder of a holder, with a new key.
 *
 * @throws QuireError INVALID_FIELD if the folder exists, or the authority has expired
 */
export async function issue(root: string, holder: Holder, validity: Validity): Promise<WrittenFile[]> {
  const { trusted, signing } = readAuthorities(root);
  checkUnexpired(signing, root);
  checkSeparate(root, holder);
  const files = holderFiles(root, holder);
  if (existsSync(files.folder)) {
    const option =
      holder.kind === "broker" ? `--broker ${holder.nodeId}` : `--${holder.kind} ${shellWord(holder.name)}`;
    throw new QuireError(
      "INVALID_FIELD",
      `${files.folder} exists; to replace the certificate of ${holderName(holder)}, ` +
        `use ${certsCommand(`renew ${option}`, { folder: root })}`,
    );
  }
  createFolder(files.folder);
  const authority = holder.kind === "device" ? [] : [writeTrusted(files.caFile, trusted)];
  return [...authority, ...(await writeCertificate({ signing, holder, files, validity, keyOf: undefined }))];
}

/** With a certificate from the cluster's authority, a device would log in as the user of the same name. */
function checkSeparate(root: string, { kind }: Holder): void {
  const other = namesIn(root).find((name) => (kind === "device" ? /^(broker|user)-/ : /^device-/).test(name));
  if (other === undefined) return;
  const remedy = "name another --folder; quire certs init --folder FLEET makes the authority of a fleet";
  throw new QuireError(
    "INVALID_FIELD",
    `${root} contains ${other}, and devices cannot share an authority with brokers or users; ${remedy}`,
  );
}

export interface Renewal {
  readonly validity: Validity;
  /**
   * Otherwise the certificate is the only file that changes, so a reader can never see a certificate with the wrong
   * key.
   */
  readonly hasNewKey: boolean;
}

/**
 * Replaces certificates by ones that the present authority signs.
 *
 * @throws QuireError INVALID_FIELD if the authority has expired
 */
export async function renew(
  root: string,
  issued: readonly Issued[],
  { validity, hasNewKey }: Renewal,
): Promise<WrittenFile[]> {
  const { signing } = readAuthorities(root);
  checkUnexpired(signing, root);
  const written: WrittenFile[] = [];
  for (const each of issued) {
    const keyOf = hasNewKey ? undefined : presentKey(each);
    written.push(...(await writeCertificate({ signing, holder: each.holder, files: each.files, validity, keyOf })));
  }
  return written;
}

/**
 * The key file counts if it is there, because an interrupted renewal may have replaced it. Otherwise it was moved to
 * its holder, and the certificate has the public key.
 */
function presentKey({ files, certificate }: Issued): string {
  const key = readText(files.keyFile);
  if (key !== undefined) orRefuse(`read ${files.keyFile}, which --new-key would replace`, () => createPublicKey(key));
  return key ?? certificate;
}

interface CertificateWrite {
  readonly signing: Identity;
  readonly holder: Holder;
  readonly files: HolderFiles;
  readonly validity: Validity;
  /** Undefined for a new key. */
  readonly keyOf: string | undefined;
}

async function writeCertificate({ signing, holder, files, validity, keyOf }: CertificateWrite): Promise<WrittenFile[]> {
  const key = keyOf ?? createKey();
  const certificate = await issueCertificate({ authority: signing, holder, keyOf: key, validity });
  const written: WrittenFile[] = [];
  if (keyOf === undefined) {
    writeText(files.keyFile, key, { isSecret: true });
    written.push({ path: files.keyFile, content: `private key of ${holderName(holder)}` });
  }
  writeText(files.certFile, certificate);
  const hosts = holder.kind === "broker" ? ` at ${holder.hosts.join(", ")}` : "";
  return [
    ...written,
    {
      path: files.certFile,
      content: `certificate of ${holderName(holder)}${hosts}`,
      expiresMs: readCertificate(certificate).expiresMs,
    },
  ];
}

/** Writes a `ca.crt`. */
export function writeTrusted(path: string, trusted: readonly string[]): WrittenFile {
  writeText(path, trusted.join(""));
  const content =
    trusted.length === 1 ? "certificate of the authority" : "certificates of the old and the new authority";
  return {
    path,
    content,
    expiresMs: Math.max(...trusted.map((certificate) => readCertificate(certificate).expiresMs)),
  };
}

function checkUnexpired({ certificate }: Identity, folder: string): void {
  const { expiresMs } = readCertificate(certificate);
  if (expiresMs > systemClock.wallMs()) return;
  throw new QuireError(
    "INVALID_FIELD",
    `the authority expired at ${new Date(expiresMs).toISOString()}; ` +
      `renew it with ${certsCommand("renew --authority", { folder })}`,
  );
}
