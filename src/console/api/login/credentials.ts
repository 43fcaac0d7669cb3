import { createHash } from "node:crypto";
import { JWT_PREFIX } from "../../../base/access/access-names.ts";
import { splitBasic } from "../../../base/access/basic-credentials.ts";
import { HttpError } from "../api-error.ts";

/** The credentials of a person or a monitoring system, as options of `connect`. */
export type Credentials =
  | { readonly user: string; readonly password: string }
  | { readonly token: string }
  | { readonly jwt: string | (() => Promise<string>) };

const API_TOKEN_PREFIX = "quire_";
/** The syntax of RFC 6750. */
const BEARER = /^[\w.~+/-]+=*$/;

const bearerOf = (secret: string): Credentials =>
  secret.startsWith(API_TOKEN_PREFIX) ? { token: secret } : { jwt: secret };

/** Reads a `LoginRequest`. It does not use `Fields`, whose errors repeat the values. @throws HttpError 400 */
export function credentialsOfBody(body: unknown): Credentials {
  const { user, password, token, ...others } = (typeof body === "object" && body !== null ? body : {}) as Readonly<
    Record<string, unknown>
  >;
  if (Object.keys(others).length === 0) {
    if (isText(user) && isText(password) && token === undefined) {
      if (!user.startsWith(JWT_PREFIX)) return { user, password };
      throw new HttpError(400, "users of an OpenID Connect provider have no password, and log in with a JWT");
    }
    if (isText(token) && user === undefined && password === undefined) {
      if (BEARER.test(token)) return bearerOf(token);
      throw new HttpError(
        400,
        "the token has characters that no API token or JWT has; paste it without quotes and spaces",
      );
    }
  }
  throw new HttpError(400, "a login needs either user and password, or token");
}

const isText = (value: unknown): value is string => typeof value === "string" && value !== "";

/** Reads the header `Authorization`. Returns undefined unless it is valid Basic or Bearer. */
export function credentialsOfHeader(header: string): Credentials | undefined {
  const [, scheme, secret = ""] = /^(basic|bearer) +(\S+)$/i.exec(header) ?? [];
  if (scheme === undefined || !BEARER.test(secret)) return undefined;
  if (scheme.toLowerCase() === "bearer") return bearerOf(secret);
  const basic = splitBasic(Buffer.from(secret, "base64").toString());
  return basic?.user && basic.password ? basic : undefined;
}

/** Returns the key under which a secret is looked up. The time of such a lookup reveals nothing about the secret. */
export const digestOf = (secret: string): string => createHash("sha256").update(secret).digest("base64");
