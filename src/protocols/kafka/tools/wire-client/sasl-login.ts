/**
 * The client's side of SASL: PLAIN (RFC 4616) and SCRAM (RFC 5802). As in Kafka, a password is plain UTF-8 without
 * SASLprep.
 */
import { createHash, createHmac, pbkdf2 } from "node:crypto";
import { promisify } from "node:util";
import { QuireError } from "../../../../base/errors.ts";
import { secretBytes } from "../../../../base/system-ports.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { SaslAuthenticateClient } from "./generated/sasl-authenticate.ts";
import { SaslHandshakeClient } from "./generated/sasl-handshake.ts";
import type { KafkaConnection } from "./kafka-connection.ts";
import { succeeded } from "./kafka-error.ts";

export interface SaslLogin {
  readonly mechanism: "PLAIN" | "SCRAM-SHA-256" | "SCRAM-SHA-512";
  readonly user: string;
  readonly password: string;
}

/**
 * With fewer iterations, a false broker could guess the password from the proof more cheaply. With more, it could
 * occupy the processor.
 */
const ITERATIONS = { min: 4_096, max: 1_000_000 };

type Exchange = (message: string) => Promise<string>;

/** @throws QuireError CREDENTIALS_REFUSED */
export async function saslLogin(connection: KafkaConnection, login: SaslLogin): Promise<void> {
  const { mechanism, user, password } = login;
  const action = `the login at ${connection.address} with ${mechanism}`;
  const { errorCode, mechanisms } = await connection.send(SaslHandshakeClient, 1, { mechanism });
  const isOffered = errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM && mechanisms.length > 0;
  succeeded(action, {
    errorCode,
    errorMessage: isOffered ? `the broker offers ${mechanisms.join(", ")}` : "this port takes no login",
  });
  const exchange: Exchange = async (message) =>
    succeeded(
      action,
      await connection.send(SaslAuthenticateClient, 0, { authBytes: Buffer.from(message) }),
    ).authBytes.toString();
  if (mechanism === "PLAIN") await exchange(`\0${user}\0${password}`);
  else await scram(exchange, login, (why) => new QuireError("CREDENTIALS_REFUSED", `${action} failed: ${why}`));
}

async function scram(
  exchange: Exchange,
  { mechanism, user, password }: SaslLogin,
  failure: (why: string) => QuireError,
): Promise<void> {
  const [hash, keyBytes] = mechanism === "SCRAM-SHA-256" ? ["sha256", 32] : ["sha512", 64];
  const hmac = (key: Buffer, text: string): Buffer => createHmac(hash, key).update(text).digest();
  const ownNonce = secretBytes(18).toString("hex");
  const first = `n=${user.replaceAll("=", "=3D").replaceAll(",", "=2C")},r=${ownNonce}`;
  const challenge = await exchange(`n,,${first}`);
  const [, nonce = "", salt = "", count = ""] = /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(challenge) ?? [];
  if (!nonce.startsWith(ownNonce)) throw failure("the broker's challenge does not belong to this login");
  const iterations = Number(count);
  if (iterations < ITERATIONS.min || iterations > ITERATIONS.max) {
    throw failure(`the broker asks for ${iterations} iterations; it must be ${ITERATIONS.min} to ${ITERATIONS.max}`);
  }
  const salted = await promisify(pbkdf2)(password, Buffer.from(salt, "base64"), iterations, keyBytes, hash);
  // "biws" is "n,," in Base64: no channel binding.
  const final = `c=biws,r=${nonce}`;
  const signed = `${first},${challenge},${final}`;
  const clientKey = hmac(salted, "Client Key");
  const proof = hmac(createHash(hash).update(clientKey).digest(), signed).map(
    (byte, at) => byte ^ clientKey.readUInt8(at),
  );
  const [verifier] = (await exchange(`${final},p=${Buffer.from(proof).toString("base64")}`)).split(",");
  if (verifier !== `v=${hmac(hmac(salted, "Server Key"), signed).toString("base64")}`)
    throw failure("the broker has not proved that it knows the password");
}
