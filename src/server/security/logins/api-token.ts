/**
 * An API token is `quire_`, its id, `_` and 256 random bits. With so many bits, a fast hash without salt protects it.
 */
import { createHash } from "node:crypto";
import { secretBytes } from "../../../base/system-ports.ts";

export const TOKEN_PREFIX = "quire_";
const TOKEN = /^quire_([0-9a-f]{16})_[0-9a-f]{64}$/;

export function newToken(): { readonly id: string; readonly secret: string; readonly hash: string } {
  const id = secretBytes(8).toString("hex");
  const secret = `${TOKEN_PREFIX}${id}_${secretBytes(32).toString("hex")}`;
  return { id, secret, hash: hashOfToken(secret) };
}

/** An access key is a token that signs calls, and is never sent. The result has the fields of its `StoredToken`. */
export const newAccessKey = (): ReturnType<typeof newToken> => ({
  id: secretBytes(8).toString("hex"),
  secret: secretBytes(32).toString("hex"),
  hash: "",
});

export const isTokenId = (id: string): boolean => /^[0-9a-f]{16}$/.test(id);

/** Returns undefined if the text has not the form of a token. */
export const idOfToken = (secret: string): string | undefined => TOKEN.exec(secret)?.[1];

export const hashOfToken = (secret: string): string => createHash("sha256").update(secret).digest("base64");
