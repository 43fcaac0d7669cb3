/** Downloads the public keys of an OpenID Connect provider (OpenID Connect Discovery 1.0, RFC 7517). */

import type { JWK } from "jose";
import { isLoopbackHost } from "../../base/address.js";
import { isJsonObject } from "../../base/is-json-object.js";
import { MIB } from "../../base/limits.js";

const DOCUMENT_BYTES_MAX = MIB;
const KEYS_MAX = 100;

export interface KeySource {
  readonly issuer: string;
  /** Empty: the URL in the provider's discovery document. */
  readonly keysUrl: string;
}

/** @throws Error that says what has failed */
export async function fetchProviderKeys({ issuer, keysUrl }: KeySource, signal: AbortSignal): Promise<JWK[]> {
  const url = keysUrl || (await discoverKeysUrl(issuer, signal));
  const { keys } = await fetchJson(url, signal);
  const isValid = Array.isArray(keys) && keys.length > 0 && keys.length <= KEYS_MAX && keys.every(isJsonObject);
  if (!isValid) throw new Error(`${url} does not list 1 to ${KEYS_MAX} keys`);
  return keys;
}

async function discoverKeysUrl(issuer: string, signal: AbortSignal): Promise<string> {
  const url = `${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`;
  const { issuer: named, jwks_uri: keysUrl } = await fetchJson(url, signal);
  if (named !== issuer) throw new Error(`${url} names the issuer ${String(named).slice(0, 300)}; jwt.issuer must be exactly the same`);
  if (typeof keysUrl !== "string" || !URL.canParse(keysUrl)) throw new Error(`${url} has no jwks_uri; set jwt.keysUrl`);
  const { protocol, hostname } = new URL(keysUrl);
  if (protocol === "https:" || (protocol === "http:" && isLoopbackHost(hostname) && new URL(issuer).protocol === "http:")) return keysUrl;
  throw new Error(`${url} has a jwks_uri without https:, so the keys could be replaced on their way`);
}

async function fetchJson(url: string, signal: AbortSignal): Promise<Record<string, unknown>> {
  // A redirect could lead to a URL without TLS.
  const response = await fetch(url, { signal, redirect: "manual", headers: { accept: "application/json, application/jwk-set+json" } });
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    bytes += chunk.length;
    if (bytes > DOCUMENT_BYTES_MAX) throw new Error(`${url} has more than ${DOCUMENT_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  if (response.status !== 200) throw new Error(`${url} has answered with status ${response.status}`);
  const document: unknown = JSON.parse(Buffer.concat(chunks).toString());
  if (!isJsonObject(document)) throw new Error(`${url} is not a JSON object`);
  return document;
}
