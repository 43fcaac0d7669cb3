/**
 * Makes X.509 certificates with ECDSA P-256 keys, which the TLS libraries of all languages accept. Reads and writes no
 * files.
 */
// @peculiar/x509 needs this polyfill while it loads.
import "reflect-metadata";
import { createPrivateKey, createPublicKey, generateKeyPairSync, subtle, X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";
import { BROKER_URI_PREFIX, MACHINE_URI_PREFIX } from "../../wire/tls/certificate-names.ts";

/** A certificate and its private key, both as PEM. */
export interface Identity {
  readonly certificate: string;
  readonly key: string;
}

export interface BrokerHolder {
  readonly kind: "broker";
  readonly nodeId: number;
  readonly hosts: readonly string[];
  /** Whether the certificate is also valid for the further brokers of `processes`. */
  readonly coversMachine?: boolean;
}

/** The holder that a certificate names. The certificates of users and devices differ only in their authority. */
export type Holder = BrokerHolder | { readonly kind: "user" | "device"; readonly name: string };

/** Both times are milliseconds since 1970. Certificates store whole seconds. */
export interface Validity {
  readonly startMs: number;
  readonly expiresMs: number;
}

export interface CertificateInfo {
  /** Missing for an authority, and for a certificate that names neither a broker nor a user. */
  readonly holder: Holder | undefined;
  /** The common names of the certificate itself and of its authority. */
  readonly name: string;
  readonly issuer: string;
  readonly expiresMs: number;
}

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

/** Returns a new private key as PEM. */
export const createKey = (): string =>
  generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({ type: "pkcs8", format: "pem" }).toString();

/**
 * Makes an authority. Its name is derived from its key, because TLS libraries look an authority up by its name in a
 * file that may hold several.
 */
export async function createAuthority(validity: Validity): Promise<Identity> {
  const key = createKey();
  const id = Buffer.from(await publicKeyOf(key).getKeyIdentifier()).toString("hex", 0, 4);
  return { key, certificate: await signAuthority(nameOf(`Quire authority ${id}`), key, validity) };
}

/**
 * Returns a certificate with the name and key of `authority`. The old and the new one both verify everything that this
 * key signs.
 */
export const renewAuthority = (authority: Identity, validity: Validity): Promise<string> =>
  signAuthority(new x509.X509Certificate(authority.certificate).subjectName, authority.key, validity);

async function signAuthority(name: x509.Name, key: string, validity: Validity): Promise<string> {
  const publicKey = publicKeyOf(key);
  const extensions = [
    // A path length of 0 forbids further authorities below this one.
    new x509.BasicConstraintsExtension(true, 0, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
    await x509.SubjectKeyIdentifierExtension.create(publicKey),
  ];
  return await sign({ subject: name, issuer: name, publicKey, issuerKey: key, validity, extensions });
}

interface Issue {
  readonly authority: Identity;
  readonly holder: Holder;
  /** The holder's private key, or an earlier certificate for that key. Only the public key is read from it. */
  readonly keyOf: string;
  readonly validity: Validity;
}

/** Returns a certificate as PEM. It expires with its authority at the latest, because it is useless afterwards. */
export async function issueCertificate({ authority, holder, keyOf, validity }: Issue): Promise<string> {
  const issuer = new x509.X509Certificate(authority.certificate);
  const publicKey = publicKeyOf(keyOf);
  const extensions = [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    await x509.SubjectKeyIdentifierExtension.create(publicKey),
    await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
    ...holderExtensions(holder),
  ];
  return await sign({
    subject: nameOf(holder.kind !== "broker" ? holder.name : `Quire broker ${holder.nodeId}`),
    issuer: issuer.subjectName,
    publicKey,
    issuerKey: authority.key,
    validity: { startMs: validity.startMs, expiresMs: Math.min(validity.expiresMs, issuer.notAfter.getTime()) },
    extensions,
  });
}

/** A broker is a server, and a client of other brokers. A user is only a client. */
function holderExtensions(holder: Holder): x509.Extension[] {
  const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;
  if (holder.kind !== "broker") return [new x509.ExtendedKeyUsageExtension([clientAuth])];
  const hosts = holder.hosts.map((value): x509.JsonGeneralName => ({ type: isIP(value) === 0 ? "dns" : "ip", value }));
  const prefixes = holder.coversMachine ? [BROKER_URI_PREFIX, MACHINE_URI_PREFIX] : [BROKER_URI_PREFIX];
  const uris = prefixes.map((prefix): x509.JsonGeneralName => ({ type: "url", value: `${prefix}${holder.nodeId}` }));
  return [
    new x509.ExtendedKeyUsageExtension([serverAuth, clientAuth]),
    new x509.SubjectAlternativeNameExtension([...uris, ...hosts]),
  ];
}

interface Signing {
  readonly subject: x509.Name;
  readonly issuer: x509.Name;
  readonly publicKey: x509.PublicKey;
  readonly issuerKey: string;
  readonly validity: Validity;
  readonly extensions: x509.Extension[];
}

async function sign({ issuerKey, validity, ...fields }: Signing): Promise<string> {
  const signingKey = await subtle.importKey(
    "pkcs8",
    createPrivateKey(issuerKey).export({ type: "pkcs8", format: "der" }),
    ALGORITHM,
    false,
    ["sign"],
  );
  const times = { notBefore: new Date(validity.startMs), notAfter: new Date(validity.expiresMs) };
  const certificate = await x509.X509CertificateGenerator.create({
    ...fields,
    ...times,
    signingKey,
    signingAlgorithm: ALGORITHM,
  });
  return `${certificate.toString("pem")}\n`;
}

/** The library would interpret quotes, backslashes and a leading `#` in a plain string. */
const nameOf = (commonName: string): x509.Name => new x509.Name([{ CN: [{ utf8String: commonName }] }]);

const publicKeyOf = (pem: string): x509.PublicKey =>
  new x509.PublicKey(createPublicKey(pem).export({ type: "spki", format: "der" }));

/** @throws Error if `pem` is not a certificate */
export function readCertificate(pem: string): CertificateInfo {
  const certificate = new x509.X509Certificate(pem);
  const [commonName = ""] = certificate.subjectName.getField("CN");
  const [issuer = ""] = certificate.issuerName.getField("CN");
  return {
    holder: holderOf(certificate, commonName),
    name: commonName,
    issuer,
    expiresMs: certificate.notAfter.getTime(),
  };
}

/** Whether `key` is the private key of `certificate`. @throws Error if one of them is not valid PEM */
export const isPair = ({ certificate, key }: Identity): boolean =>
  new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));

/** Returns each certificate of a PEM file as PEM. */
export const splitCertificates = (pem: string): string[] =>
  (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map((one) => `${one}\n`);

function holderOf(certificate: x509.X509Certificate, commonName: string): Holder | undefined {
  if (certificate.getExtension(x509.BasicConstraintsExtension)?.ca === true) return undefined;
  const names = certificate.getExtension(x509.SubjectAlternativeNameExtension)?.names.items ?? [];
  const uri = names.find(({ type, value }) => type === "url" && value.startsWith(BROKER_URI_PREFIX));
  if (uri === undefined) return commonName === "" ? undefined : { kind: "user", name: commonName };
  const hosts = names.filter(({ type }) => type === "dns" || type === "ip").map(({ value }) => value);
  const nodeId = Number(uri.value.slice(BROKER_URI_PREFIX.length));
  const coversMachine = names.some(({ type, value }) => type === "url" && value === `${MACHINE_URI_PREFIX}${nodeId}`);
  return { kind: "broker", nodeId, hosts, ...(coversMachine && { coversMachine }) };
}
