/**
 * The folder of a private authority and of the certificates that it has issued:
 *
 *     authority/   ca.crt, ca.key, and ca.next.key during a replacement
 *     broker-1/    ca.crt, broker.crt, broker.key
 *     user-ada/    ca.crt, user.crt, user.key
 *     device-s1/   device.crt, device.key; only in the folder of a fleet, whose authority does not vouch for the brokers
 *
 * The folder of a holder contains all that it needs and no other key, so it can be handed over as a whole. `ca.crt`
 * lists the trusted authorities: one, or two during a replacement. The one that matches `ca.key` signs.
 */
import { join } from "node:path";
import { QuireError } from "../../base/errors.ts";
import {
  type CertificateInfo,
  type Holder,
  type Identity,
  isPair,
  readCertificate,
  splitCertificates,
} from "./certificate.ts";
import { namesIn, orRefuse, readText } from "./files.ts";

export interface HolderFiles {
  readonly folder: string;
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** A certificate in the folder. */
export interface Issued extends CertificateInfo {
  readonly holder: Holder;
  readonly files: HolderFiles;
  readonly certificate: string;
}

export interface Authorities {
  /** The certificates of all trusted authorities. */
  readonly trusted: readonly string[];
  readonly signing: Identity;
  /** The authority that is trusted already, and will sign after the next step of a replacement. */
  readonly next: Identity | undefined;
}

export const holderName = (holder: Holder): string =>
  holder.kind === "broker" ? `broker ${holder.nodeId}` : `${holder.kind} ${holder.name}`;

export function authorityFiles(root: string): { folder: string; caFile: string; keyFile: string; nextKeyFile: string } {
  const folder = join(root, "authority");
  return {
    folder,
    caFile: join(folder, "ca.crt"),
    keyFile: join(folder, "ca.key"),
    nextKeyFile: join(folder, "ca.next.key"),
  };
}

export const holderFiles = (root: string, holder: Holder): HolderFiles =>
  filesIn(join(root, holderName(holder).replace(" ", "-")), holder.kind);

/** Returns the paths of a holder's files if they are in `folder`. */
export const filesIn = (folder: string, kind: string): HolderFiles => ({
  folder,
  caFile: join(folder, "ca.crt"),
  certFile: join(folder, `${kind}.crt`),
  keyFile: join(folder, `${kind}.key`),
});

/** @throws QuireError INVALID_FIELD if the folder has no authority, or none that matches its key */
export function readAuthorities(root: string): Authorities {
  const { caFile, keyFile, nextKeyFile } = authorityFiles(root);
  const key = readText(keyFile);
  if (key === undefined)
    throw new QuireError(
      "INVALID_FIELD",
      `${keyFile} does not exist; name the right folder with --folder, or make an authority with quire certs init`,
    );
  const trusted = splitCertificates(readText(caFile) ?? "");
  const withKey = (file: string, key: string | undefined): Identity | undefined =>
    key === undefined
      ? undefined
      : orRefuse(`read ${file} and ${caFile}`, () => trusted.map((certificate) => ({ certificate, key })).find(isPair));
  const signing = withKey(keyFile, key);
  if (signing === undefined)
    throw new QuireError("INVALID_FIELD", `${caFile} has no certificate for ${keyFile}; restore both from a copy`);
  return { trusted, signing, next: withKey(nextKeyFile, readText(nextKeyFile)) };
}

/**
 * Returns the certificates of all brokers, then of all users, or those of all devices.
 *
 * @throws QuireError INVALID_FIELD if one of them is damaged
 */
export function readIssued(root: string): Issued[] {
  return namesIn(root).flatMap((name) => {
    const kind = /^(broker|user|device)-/.exec(name)?.[1];
    if (kind === undefined) return [];
    const files = filesIn(join(root, name), kind);
    const certificate = readText(files.certFile);
    if (certificate === undefined) return [];
    const { holder: named, ...info } = orRefuse(`read ${files.certFile}`, () => readCertificate(certificate));
    const holder: Holder | undefined = kind === "device" && named?.kind === "user" ? { ...named, kind } : named;
    if (holder?.kind !== kind)
      throw new QuireError(
        "INVALID_FIELD",
        `${files.certFile} is not the certificate of a ${kind}; remove its folder, and issue it again`,
      );
    return [{ ...info, holder, files, certificate }];
  });
}
