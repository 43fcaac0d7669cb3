/**
 * The passwords of users from other brokers. RabbitMQ keeps one hash of salt and password, and Mosquitto one hash or
 * a few rounds of PBKDF2. Such a hash is very cheap to guess. Quire therefore stores only a SCRAM verifier of the hash,
 * which also takes as long to check as any other password.
 */
import { createHash, pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import { secretBytes } from "../../../base/system-ports.ts";
import { deriveVerifier, newParameters, parametersOf, type ScramParameters } from "./scram.ts";

const SALT_BYTES = 4;
const DIGEST_BYTES = { sha256: 32, sha512: 64 } as const;

export interface SaltedHash {
  readonly hash: keyof typeof DIGEST_BYTES;
  readonly salt: Buffer;
  readonly digest: Buffer;
}

/**
 * Returns undefined unless the text is a hash with SHA-256 or SHA-512.
 *
 * @param algorithm RabbitMQ's name for it; if empty, the length decides
 */
export function readSaltedHash(base64: string, algorithm: string): SaltedHash | undefined {
  const bytes = Buffer.from(base64, "base64");
  const hash = (["sha256", "sha512"] as const).find((each) => bytes.length === SALT_BYTES + DIGEST_BYTES[each]);
  if (hash === undefined || !(algorithm === "" || algorithm.toLowerCase().endsWith(hash))) return undefined;
  return { hash, salt: bytes.subarray(0, SALT_BYTES), digest: bytes.subarray(SALT_BYTES) };
}

export const saltedHashOf = (
  password: string,
  hash: SaltedHash["hash"] = "sha256",
  salt = secretBytes(SALT_BYTES),
): SaltedHash => ({
  hash,
  salt,
  digest: createHash(hash).update(salt).update(password).digest(),
});

/** RabbitMQ stores the hash of an empty password, but admits nobody with it. */
export const isOfEmptyPassword = ({ hash, salt, digest }: SaltedHash): boolean =>
  saltedHashOf("", hash, salt).digest.equals(digest);

/** `mosquitto-6` is SHA-512 of password and salt; `mosquitto-7-N` is N rounds of PBKDF2. */
export interface MosquittoHash extends Omit<SaltedHash, "hash"> {
  readonly hash: `mosquitto-${string}`;
}

/** Each login attempt occupies a thread for all rounds. */
export const MOSQUITTO_ROUNDS_MAX = 250_000;

/** The salt has 12 bytes, or 64 from Mosquitto 2.1 on. */
const MOSQUITTO_HASH = /^\$(?:6|7\$([1-9]\d*))\$([A-Za-z0-9+/]{16}|[A-Za-z0-9+/]{86}==)\$([A-Za-z0-9+/]{86}==)$/;

/** Returns undefined unless the text is a hash of the form `$6$` or `$7$` from Mosquitto's password file. */
export function readMosquittoHash(text: string): MosquittoHash | undefined {
  const [, rounds, salt, digest = ""] = MOSQUITTO_HASH.exec(text) ?? [];
  if (salt === undefined || Number(rounds ?? 1) > MOSQUITTO_ROUNDS_MAX) return undefined;
  return {
    hash: rounds === undefined ? "mosquitto-6" : `mosquitto-7-${rounds}`,
    salt: Buffer.from(salt, "base64"),
    digest: Buffer.from(digest, "base64"),
  };
}

type ImportedHash = SaltedHash | MosquittoHash;

/** Hashes a password as the other broker does. Call it through `keyDerivations`. */
export async function digestOf(password: string, { hash, salt }: Omit<ImportedHash, "digest">): Promise<Buffer> {
  if (hash === "sha256" || hash === "sha512") return saltedHashOf(password, hash, salt).digest;
  if (hash === "mosquitto-6") return createHash("sha512").update(password).update(salt).digest();
  return await promisify(pbkdf2)(password, salt, Number(hash.split("-")[2]), DIGEST_BYTES.sha512, "sha512");
}

/** Returns the text for `StoredPassword.imported`. Call it through `keyDerivations`. */
export const importedVerifier = async (
  { hash, salt, digest }: ImportedHash,
  parameters: ScramParameters = newParameters("sha256"),
): Promise<string> =>
  `${hash} ${salt.toString("base64")} ${await deriveVerifier(digest.toString("base64"), parameters)}`;

/** The result equals `stored` if the password is correct. Call it through `keyDerivations`. */
export async function deriveImported(password: string, stored: string): Promise<string> {
  const [hash, salt = "", verifier = ""] = stored.split(" ");
  const method = { hash: hash as ImportedHash["hash"], salt: Buffer.from(salt, "base64") };
  return await importedVerifier({ ...method, digest: await digestOf(password, method) }, parametersOf(verifier));
}
