import { createHmac, timingSafeEqual } from "node:crypto";
import type { SessionLogin } from "../../../../server/listener/session-login.ts";
import type { Command } from "./command.ts";

const SIGNATURE = "Signature";

/** The HMAC-SHA1 of the values of all other fields, in the order of their names, and of the body. */
function signatureOf({ fields, body }: Pick<Command, "fields" | "body">, secret: string): Buffer {
  let text = "";
  for (const name of Object.keys(fields).sort()) if (name !== SIGNATURE) text += fields[name] ?? "";
  return createHmac("sha1", secret).update(text).update(body).digest();
}

function isSigned(command: Command, secret: string): boolean {
  const given = Buffer.from(command.fields[SIGNATURE] ?? "", "base64");
  const expected = signatureOf(command, secret);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

/**
 * Logs a connection in with its first request, and checks the signature of every later one. A signature has no time, so
 * a captured request would otherwise open a connection for any other request.
 */
export class SignedLogin {
  readonly #login: SessionLogin;
  /** Whether `auth.mode` is off. Only then is a new connection anonymous already. */
  readonly #isOff: boolean;
  #key: { readonly id: string; readonly secret: string } | undefined;

  constructor(login: SessionLogin) {
    this.#login = login;
    this.#isOff = login.isAnonymous;
  }

  /** Returns undefined if the request belongs to the present login. Otherwise it rejects like `SessionLogin.logIn`. */
  check(command: Command, clientId: string): Promise<void> | undefined {
    if (this.#isOff) return undefined;
    const id = command.fields["AccessKey"] || undefined;
    const key = this.#key;
    const isKnown =
      key === undefined ? id === undefined && this.#login.isAdmitted : id === key.id && isSigned(command, key.secret);
    return isKnown ? undefined : this.#logIn(command, id, clientId);
  }

  async #logIn(command: Command, id: string | undefined, clientId: string): Promise<void> {
    let secret = "";
    const isSignedWith = (stored: string): boolean => {
      secret = stored;
      return isSigned(command, stored);
    };
    await this.#login.logIn(id === undefined ? id : { kind: "token", id, signedMs: undefined, isSignedWith }, clientId);
    this.#key = id === undefined ? id : { id, secret };
  }
}
