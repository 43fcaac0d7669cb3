/**
 * The passwords of users from RabbitMQ, which keeps a salt of four bytes and one hash of salt and password. Such a hash
 * is very cheap to guess. Quire therefore stores only a SCRAM verifier of the hash, which also takes as long to check
 * as any other password.
 */
import { createHash } from "node:crypto";
import { secretBytes } from "../../../base/system-ports.js";
import { deriveVerifier, newParameters, parametersOf, type ScramParameters } from "./scram.js";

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

/** Returns the text for `StoredPassword.imported`. Call it through `keyDerivations`. */
export const importedVerifier = async (
  { hash, salt, digest }: SaltedHash,
  parameters: ScramParameters = newParameters("sha256"),
): Promise<string> =>
  `${hash} ${salt.toString("base64")} ${await deriveVerifier(digest.toString("base64"), parameters)}`;

/** The result equals `stored` if the password is correct. Call it through `keyDerivations`. */
export function deriveImported(password: string, stored: string): Promise<string> {
  const [hash, salt = "", verifier = ""] = stored.split(" ");
  return importedVerifier(
    saltedHashOf(password, hash as SaltedHash["hash"], Buffer.from(salt, "base64")),
    parametersOf(verifier),
  );
}
