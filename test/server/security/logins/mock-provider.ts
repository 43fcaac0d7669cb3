import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { exportJWK, generateKeyPair, type JWK, type JWTPayload, SignJWT } from "jose";

export interface SigningKey {
  readonly jwk: JWK;
  sign(claims: JWTPayload, header?: { typ: string }): Promise<string>;
}

export async function signingKey(kid: string | undefined, alg = "ES256"): Promise<SigningKey> {
  const { publicKey, privateKey } = await generateKeyPair(alg);
  const id = kid === undefined ? {} : { kid };
  return {
    jwk: { ...(await exportJWK(publicKey)), ...id },
    sign: (claims, header) => new SignJWT(claims).setProtectedHeader({ alg, ...id, ...header }).sign(privateKey),
  };
}

/**
 * An OpenID Connect provider on the loopback interface, which serves its discovery document and the keys that a test
 * sets.
 */
export class MockProvider {
  keys: readonly SigningKey[] = [];
  isDown = false;
  /** Requests are answered when it resolves. */
  delay: Promise<void> = Promise.resolve();
  /** Replaces fields of the discovery document. */
  discovery: object = {};
  /** The paths of all requests. */
  readonly requests: string[] = [];
  readonly #server = createServer(async ({ url = "" }, response) => {
    this.requests.push(url);
    await this.delay;
    const documents: Record<string, object> = {
      "/realm/.well-known/openid-configuration": {
        issuer: this.issuer,
        jwks_uri: `${this.issuer}/keys`,
        ...this.discovery,
      },
      "/realm/keys": { keys: this.keys.map(({ jwk }) => jwk) },
    };
    response
      .writeHead(this.isDown ? 503 : url in documents ? 200 : 404, { connection: "close" })
      .end(JSON.stringify(documents[url] ?? {}));
  });

  get issuer(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/realm`;
  }

  static async start(...keys: SigningKey[]): Promise<MockProvider> {
    const provider = new MockProvider();
    provider.keys = keys;
    await once(provider.#server.listen(0, "127.0.0.1"), "listening");
    return provider;
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }
}
