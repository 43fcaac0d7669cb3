/**
 * Requests to an OpenID Connect provider, from brokers and from the console. All functions throw an Error that says
 * what has failed.
 */
import { isLoopbackHost } from "../address.ts";
import { isJsonObject } from "../is-json-object.ts";
import { MIB } from "../limits.ts";

const DOCUMENT_BYTES_MAX = MIB;

export type ProviderDocument = Readonly<Record<string, unknown>>;

export const discoveryUrlOf = (issuer: string): string =>
  `${issuer.replace(/\/$/, "")}/.well-known/openid-configuration`;

/** Returns the discovery document (OpenID Connect Discovery 1.0). */
export async function discover(issuer: string, signal: AbortSignal): Promise<ProviderDocument> {
  const url = discoveryUrlOf(issuer);
  const document = await askProvider(url, { signal });
  if (document["issuer"] === issuer) return document;
  throw new Error(
    `${url} names the issuer ${String(document["issuer"]).slice(0, 300)}; jwt.issuer must be exactly the same`,
  );
}

/** Whether a URL from a discovery document has TLS, or is on this machine like its issuer. */
export function isProtected(url: string, issuer: string): boolean {
  const { protocol, hostname } = new URL(url);
  return (
    protocol === "https:" || (protocol === "http:" && isLoopbackHost(hostname) && new URL(issuer).protocol === "http:")
  );
}

/** The provider has not accepted the client's id or secret (RFC 6749, section 5.2). */
export class ClientRefused extends Error {}

interface ProviderRequest {
  readonly signal: AbortSignal;
  /** Makes the request a `POST`. */
  readonly form?: URLSearchParams;
  readonly headers?: Readonly<Record<string, string>>;
}

export async function askProvider(url: string, { signal, form, headers }: ProviderRequest): Promise<ProviderDocument> {
  const accept = "application/json, application/jwk-set+json";
  // A redirect could lead to a URL without TLS.
  const response = await fetch(url, {
    signal,
    redirect: "manual",
    headers: { accept, ...headers },
    ...(form && { method: "POST", body: form }),
  });
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    bytes += chunk.length;
    if (bytes > DOCUMENT_BYTES_MAX) throw new Error(`${url} has more than ${DOCUMENT_BYTES_MAX} bytes`);
    chunks.push(chunk);
  }
  const document = parseDocument(Buffer.concat(chunks));
  if (response.status !== 200) {
    const code = document?.["error"];
    const Failure = response.status === 401 || code === "invalid_client" ? ClientRefused : Error;
    throw new Failure(
      `${url} has answered with status ${response.status}${typeof code === "string" ? ` (${code.slice(0, 100)})` : ""}`,
    );
  }
  if (document === undefined) throw new Error(`${url} is not a JSON object`);
  return document;
}

/**
 * Returns undefined unless the bytes are a JSON object. The parser's error is dropped, because it could quote a token.
 */
export function parseDocument(bytes: Buffer): ProviderDocument | undefined {
  try {
    const document: unknown = JSON.parse(bytes.toString());
    return isJsonObject(document) ? document : undefined;
  } catch {
    return undefined;
  }
}
