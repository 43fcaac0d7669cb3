/**
 * The verifiers of SCRAM (RFC 5802 and RFC 7677), in the text format of RFC 5803. They let a broker check a password,
 * or a SCRAM proof, without knowing the password. As in Kafka, a password is plain UTF-8 without SASLprep.
 */
import { createHash, createHmac, pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import { assert } from "../../../base/assert.ts";
import { secretBytes } from "../../../base/system-ports.ts";
import { isSameSecret } from "./same-secret.ts";

/** Kafka's clients accept 4,096 to 16,384 iterations. */
const ITERATIONS = 16_384;
const SALT_BYTES = 16;
const MECHANISMS = {
  sha256: { name: "SCRAM-SHA-256", keyBytes: 32 },
  sha512: { name: "SCRAM-SHA-512", keyBytes: 64 },
} as const;
const VERIFIER = /^SCRAM-SHA-(256|512)\$(\d+):([^$]+)\$/;

/** The public part of a verifier. The same password and parameters give the same verifier. */
export interface ScramParameters {
  readonly hash: keyof typeof MECHANISMS;
  readonly iterations: number;
  /** In Base64. */
  readonly salt: string;
}

export const newParameters = (
  hash: ScramParameters["hash"],
  random: Buffer = secretBytes(SALT_BYTES),
): ScramParameters => ({
  hash,
  iterations: ITERATIONS,
  salt: random.toString("base64", 0, SALT_BYTES),
});

export function parametersOf(verifier: string): ScramParameters {
  const [, bits, iterations, salt] = VERIFIER.exec(verifier) ?? [];
  assert(salt !== undefined, "a stored verifier has the format of RFC 5803");
  return { hash: bits === "256" ? "sha256" : "sha512", iterations: Number(iterations), salt };
}

/** Occupies a thread of Node's pool for several milliseconds. Call it through `keyDerivations`. */
export async function deriveVerifier(password: string, parameters: ScramParameters): Promise<string> {
  const { hash, iterations, salt } = parameters;
  return verifierOf(
    await promisify(pbkdf2)(password, Buffer.from(salt, "base64"), iterations, MECHANISMS[hash].keyBytes, hash),
    parameters,
  );
}

/** @param salted the result of PBKDF2 for the password and the parameters */
export function verifierOf(salted: Buffer, { hash, iterations, salt }: ScramParameters): string {
  const { name } = MECHANISMS[hash];
  const storedKey = createHash(hash).update(createHmac(hash, salted).update("Client Key").digest()).digest("base64");
  const serverKey = createHmac(hash, salted).update("Server Key").digest("base64");
  return `${name}$${iterations}:${salt}$${storedKey}:${serverKey}`;
}

/**
 * Returns the server's signature in Base64 if the client's proof for the messages of a login fits the verifier, and
 * otherwise undefined.
 */
export function serverSignatureFor(
  verifier: string,
  { message, proof }: { readonly message: string; readonly proof: Buffer },
): string | undefined {
  const [storedKey, serverKey] = verifier.slice(verifier.lastIndexOf("$") + 1).split(":");
  if (storedKey === undefined || serverKey === undefined) return undefined;
  const { hash } = parametersOf(verifier);
  const sign = (key: string): Buffer => createHmac(hash, Buffer.from(key, "base64")).update(message).digest();
  const signature = sign(storedKey);
  const clientKey = proof.map((byte, at) => byte ^ (signature[at] ?? 0));
  return isSameSecret(createHash(hash).update(clientKey).digest("base64"), storedKey)
    ? sign(serverKey).toString("base64")
    : undefined;
}
