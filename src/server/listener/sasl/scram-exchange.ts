/** The server's side of SCRAM (RFC 5802), without channel binding. */
import { secretBytes } from "../../../base/system-ports.ts";
import { credentialsRefused } from "../../security/logins/login.ts";
import { type ScramParameters, serverSignatureFor } from "../../security/logins/scram.ts";
import type { SaslExchange, SaslStep } from "./sasl-exchange.ts";

const CLIENT_FIRST = /^([ny],(?:a=([^,]*))?,)(n=([^,]+),r=([^,]+)(?:,.*)?)$/s;
const CLIENT_FINAL = /^(c=([^,]+),r=([^,]+)(?:,.*)?),p=([^,]+)$/s;

interface Begun {
  readonly user: string;
  readonly header: string;
  readonly nonce: string;
  /** The first message of the client without its header, and that of the server. */
  readonly transcript: string;
}

export function scramExchange(
  hash: ScramParameters["hash"],
  parametersOf: (user: string) => Promise<ScramParameters>,
  newNonce = (): string => secretBytes(18).toString("hex"),
): SaslExchange {
  let begun: Begun | undefined;
  return async (message) => {
    if (begun !== undefined) return finish(hash, begun, message);
    const [, header = "", actsAs = "", bare, name = "", clientNonce] = CLIENT_FIRST.exec(message) ?? [];
    if (bare === undefined)
      throw credentialsRefused("the first message of SCRAM is malformed, or asks for channel binding");
    if (actsAs !== "" && actsAs !== name)
      throw credentialsRefused("a user cannot act as another one; leave the authorization id empty");
    const user = name.replaceAll("=2C", ",").replaceAll("=3D", "=");
    const { salt, iterations } = await parametersOf(user);
    const nonce = `${clientNonce}${newNonce()}`;
    const challenge = `r=${nonce},s=${salt},i=${iterations}`;
    begun = { user, header, nonce, transcript: `${bare},${challenge}` };
    return { challenge };
  };
}

function finish(hash: ScramParameters["hash"], { user, header, nonce, transcript }: Begun, message: string): SaslStep {
  const [, withoutProof, binding, finalNonce = "", proof = ""] = CLIENT_FINAL.exec(message) ?? [];
  // Kafka does not check the binding, so a client may repeat the plain header although it has named an authorization
  // id.
  const isBound = [header, "n,,"].some((each) => binding === Buffer.from(each).toString("base64"));
  // Before version 2.6.1, librdkafka repeats its own nonce in front.
  if (!isBound || !finalNonce.endsWith(nonce)) {
    throw credentialsRefused("the last message of SCRAM is malformed, or belongs to another login");
  }
  const signed = { message: `${transcript},${withoutProof}`, proof: Buffer.from(proof, "base64") };
  let signature: string | undefined;
  const proves = (verifier: string): boolean => {
    signature = serverSignatureFor(verifier, signed);
    return signature !== undefined;
  };
  return { credentials: { kind: "password", user, hash, proves }, success: () => `v=${signature}` };
}
