/** Decides whether the contents of a broker's PEM files can be used. */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { QuireError } from "../../base/errors.ts";
import { BROKER_URI_PREFIX, nodeIdsIn } from "./certificate-names.ts";
import { isSignedBy } from "./client-authorities.ts";
import { certificateBlocks, contextOptions, type TlsMaterial } from "./tls-material.ts";

/** The paths in the settings `tls.*`. `clientCaFile` may be empty. */
export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  readonly clientCaFile: string;
  readonly deviceCaFiles?: readonly { readonly fleet: string; readonly file: string }[];
  /**
   * The settings of the first two files, if they belong to one listener. No broker sees that certificate, so it may be
   * of any authority, and `caFile` may be empty.
   */
  readonly ofListener?: { readonly certFile: string; readonly keyFile: string };
}

/** A setting with one file, or a position in `deviceCaFiles`. */
export type FileName = Exclude<keyof TlsFiles, "deviceCaFiles" | "ofListener"> | number;

/** The certificate of a file that expires first. */
export interface CertificateExpiry {
  /**
   * The file is `tls.certFile`, `tls.caFile`, or the one of `tls.clientCaFile` and `tls.deviceCaFiles` that expires
   * first.
   */
  readonly kind: "broker" | "authority" | "client_authority";
  readonly file: string;
  readonly subject: string;
  readonly expiresMs: number;
}

interface Expectation {
  readonly files: TlsFiles;
  readonly nodeId: number;
  readonly nowMs: number;
}

type Certificates = readonly [X509Certificate, ...X509Certificate[]];

const SERVER_AUTH = "1.3.6.1.5.5.7.3.1";
const CLIENT_AUTH = "1.3.6.1.5.5.7.3.2";

export const pathOf = (files: TlsFiles, name: FileName): string =>
  typeof name === "number" ? (files.deviceCaFiles?.[name]?.file ?? "") : files[name];

export function unusableFile(files: TlsFiles, name: FileName, problem: string): QuireError {
  const ofListener = name === "certFile" || name === "keyFile" ? files.ofListener?.[name] : undefined;
  const setting = ofListener ?? (typeof name === "number" ? "tls.deviceCaFiles" : `tls.${name}`);
  return new QuireError("INVALID_SETTING", `${pathOf(files, name)} ${problem} (${setting})`, { details: { setting } });
}

/**
 * Checks everything that other brokers will check in a handshake, so that a mistake shows on the machine where it was
 * made.
 *
 * @throws QuireError INVALID_SETTING that names the file, its problem and the remedy
 */
export function checkMaterial(
  material: TlsMaterial,
  { files, nodeId, nowMs }: Expectation,
): readonly CertificateExpiry[] {
  const chain = certificatesIn(material.cert, files, "certFile");
  const [own] = chain;
  if (!own.checkPrivateKey(keyIn(material.key, files))) {
    throw unusableFile(
      files,
      "keyFile",
      `is not the key of the certificate in ${files.certFile}; use the two files that were issued together`,
    );
  }
  const problem =
    (files.ofListener ? undefined : holderProblem(own, nodeId)) ??
    chain.map((certificate) => timeProblem(certificate, nowMs)).find((found) => found !== undefined);
  if (problem !== undefined) throw unusableFile(files, "certFile", problem);
  const expiries = [firstExpiry("broker", files.certFile, chain)];
  if (files.ofListener === undefined) expiries.push(...checkAuthorities(material, chain, { files, nowMs }));
  checkContext(material, files);
  return expiries;
}

function checkAuthorities(
  material: TlsMaterial,
  chain: Certificates,
  { files, nowMs }: Omit<Expectation, "nodeId">,
): CertificateExpiry[] {
  const authorities = certificatesIn(material.ca, files, "caFile");
  checkAuthority(chain, authorities, { files, nowMs });
  const expiries = [firstExpiry("authority", files.caFile, authorities)];
  const ofUsers = files.clientCaFile === "" ? undefined : certificatesIn(material.clientCa, files, "clientCaFile");
  const ofClients = (material.deviceCas ?? []).map(({ ca }, at) =>
    checkFleet(ca, [...chain, ...authorities, ...(ofUsers ?? [])], files, at),
  );
  if (ofUsers !== undefined) ofClients.push(firstExpiry("client_authority", files.clientCaFile, ofUsers));
  expiries.push(...ofClients.sort((a, b) => a.expiresMs - b.expiresMs).slice(0, 1));
  return expiries;
}

function checkContext(material: TlsMaterial, files: TlsFiles): void {
  try {
    createSecureContext(contextOptions(material, material.ca));
  } catch (thrown) {
    throw unusableFile(
      files,
      "certFile",
      `cannot be used for TLS: ${(thrown as Error).message}; issue another certificate`,
    );
  }
}

/** A fleet needs a root of its own. An authority below the root of brokers or users could issue their certificates. */
function checkFleet(
  pem: string,
  privileged: readonly X509Certificate[],
  files: TlsFiles,
  at: number,
): CertificateExpiry {
  const authorities = certificatesIn(pem, files, at);
  for (const authority of authorities) {
    if (
      privileged.some(
        (other) =>
          other.publicKey.equals(authority.publicKey) || isSignedBy(authority, other) || isSignedBy(other, authority),
      )
    ) {
      const remedy = "give the fleet a root of its own, for example with quire certs init --folder FLEET";
      throw unusableFile(
        files,
        at,
        `has an authority (${subjectOf(authority)}) that can also vouch for brokers or users; ${remedy}`,
      );
    }
    if (!authorities.some((issuer) => isSignedBy(authority, issuer))) {
      throw unusableFile(
        files,
        at,
        `lacks the authority (${oneLine(authority.issuer)}) behind ${subjectOf(authority)}; ` +
          "add the whole chain up to its root",
      );
    }
  }
  return firstExpiry("client_authority", pathOf(files, at), authorities);
}

/**
 * Refuses files that share no authority with those in use, such as the files of another cluster. The open links would
 * hide the mistake, while new clients and restarted brokers could no longer connect.
 *
 * @throws QuireError INVALID_SETTING
 */
export function checkSameCluster(
  { loaded, changed }: { readonly loaded: TlsMaterial; readonly changed: TlsMaterial },
  files: TlsFiles,
): void {
  const [before = [], after = []] = [loaded, changed].map(({ ca }) => certificatesIn(ca, files, "caFile"));
  if (after.some(({ publicKey }) => before.some((known) => known.publicKey.equals(publicKey)))) return;
  throw unusableFile(
    files,
    "caFile",
    "has none of the authorities in use; " +
      "change the authority in the steps of quire certs replace-authority, or restart the broker",
  );
}

/** OpenSSL ignores a damaged end of a file, so a half-written list of authorities would silently lose some. */
function certificatesIn(pem: string, files: TlsFiles, name: FileName): Certificates {
  const [first, ...others] = certificateBlocks(pem).map((block) => {
    try {
      return new X509Certificate(block);
    } catch {
      throw unusableFile(files, name, "contains a certificate that is incomplete or damaged; copy the file again");
    }
  });
  if (first === undefined)
    throw unusableFile(
      files,
      name,
      "contains no certificate; it must be a PEM file with a line -----BEGIN CERTIFICATE-----",
    );
  return [first, ...others];
}

function keyIn(pem: string, files: TlsFiles): KeyObject {
  if (/^-----BEGIN ENCRYPTED|^Proc-Type: 4,ENCRYPTED/m.test(pem))
    throw unusableFile(files, "keyFile", "is protected by a passphrase; store the key without one");
  try {
    return createPrivateKey(pem);
  } catch {
    throw unusableFile(
      files,
      "keyFile",
      "contains no complete private key; it must be a PEM file with a line -----BEGIN PRIVATE KEY-----",
    );
  }
}

function holderProblem(certificate: X509Certificate, nodeId: number): string | undefined {
  const certified = nodeIdsIn(certificate.subjectAltName);
  const [named] = certified;
  if (named === undefined)
    return (
      "is not the certificate of a broker; " +
      `it must have the URI ${BROKER_URI_PREFIX}${nodeId} as an alternative name`
    );
  if (!certified.includes(nodeId))
    return (
      `is the certificate of broker ${named}, but this is broker ${nodeId}; ` +
      "use the files of this broker, or correct nodeId"
    );
  // Despite its name, `keyUsage` is the extended key usage. A certificate without that extension permits every use.
  const usages: readonly string[] = certificate.keyUsage ?? [SERVER_AUTH, CLIENT_AUTH];
  if (usages.includes(SERVER_AUTH) && usages.includes(CLIENT_AUTH)) return undefined;
  return (
    "lacks the extended key usage serverAuth or clientAuth; " +
    "a broker needs both, because it also connects to other brokers"
  );
}

function timeProblem(certificate: X509Certificate, nowMs: number): string | undefined {
  const from = new Date(certificate.validFrom);
  const to = new Date(certificate.validTo);
  const subject = subjectOf(certificate);
  if (nowMs > to.getTime())
    return (
      `has a certificate (${subject}) that expired at ${to.toISOString()}; ` +
      "renew it, for example with quire certs renew"
    );
  if (nowMs < from.getTime())
    return (
      `has a certificate (${subject}) that is not valid before ${from.toISOString()}; ` +
      "check the clock of this machine"
    );
  return undefined;
}

/** Follows the issuers up to a root in `tls.caFile`. OpenSSL does not accept a chain that ends below a root. */
function checkAuthority(
  [own, ...intermediates]: Certificates,
  authorities: Certificates,
  { files, nowMs }: Omit<Expectation, "nodeId">,
): void {
  const candidates = new Set([...authorities, ...intermediates]);
  for (let last = own; !(authorities.includes(last) && last.checkIssued(last));) {
    const issued = last;
    const issuers = [...candidates].filter((candidate) => isSignedBy(issued, candidate));
    // After the renewal of an authority, the file may contain its old certificate beside the new one.
    const issuer = issuers.find((candidate) => timeProblem(candidate, nowMs) === undefined) ?? issuers[0];
    if (issuer === undefined) {
      const remedy = "add that authority to the file, or use a certificate of this cluster's authority";
      throw unusableFile(
        files,
        "caFile",
        `lacks the authority (${oneLine(last.issuer)}) behind the certificate in ${files.certFile}; ${remedy}`,
      );
    }
    const problem = timeProblem(issuer, nowMs);
    if (problem !== undefined) throw unusableFile(files, "caFile", problem);
    candidates.delete(issuer);
    last = issuer;
  }
}

function firstExpiry(kind: CertificateExpiry["kind"], file: string, certificates: Certificates): CertificateExpiry {
  return certificates
    .map((certificate) => ({ kind, file, subject: subjectOf(certificate), expiresMs: Date.parse(certificate.validTo) }))
    .reduce((first, next) => (next.expiresMs < first.expiresMs ? next : first));
}

const subjectOf = (certificate: X509Certificate): string => oneLine(certificate.subject);

/** Node returns undefined for an empty name, which a certificate with alternative names may have. */
const oneLine = (name: string | undefined): string => name?.replaceAll("\n", ", ") ?? "without a name";
