/** Downloads the public keys of an OpenID Connect provider (OpenID Connect Discovery 1.0, RFC 7517). */

import type { JWK } from "jose";
import { askProvider, discover, discoveryUrlOf, isProtected } from "../../../base/access/provider-requests.ts";
import { isJsonObject } from "../../../base/is-json-object.ts";

const KEYS_MAX = 100;

export interface KeySource {
  readonly issuer: string;
  /** Empty: the URL in the provider's discovery document. */
  readonly keysUrl: string;
}

/** @throws Error that says what has failed */
export async function fetchProviderKeys({ issuer, keysUrl }: KeySource, signal: AbortSignal): Promise<JWK[]> {
  const url = keysUrl || (await discoverKeysUrl(issuer, signal));
  const { keys } = await askProvider(url, { signal });
  const isValid = Array.isArray(keys) && keys.length > 0 && keys.length <= KEYS_MAX && keys.every(isJsonObject);
  if (!isValid) throw new Error(`${url} does not list 1 to ${KEYS_MAX} keys`);
  return keys;
}

async function discoverKeysUrl(issuer: string, signal: AbortSignal): Promise<string> {
  const url = discoveryUrlOf(issuer);
  const { jwks_uri: keysUrl } = await discover(issuer, signal);
  if (typeof keysUrl !== "string" || !URL.canParse(keysUrl)) throw new Error(`${url} has no jwks_uri; set jwt.keysUrl`);
  if (isProtected(keysUrl, issuer)) return keysUrl;
  throw new Error(`${url} has a jwks_uri without https:, so the keys could be replaced on their way`);
}
