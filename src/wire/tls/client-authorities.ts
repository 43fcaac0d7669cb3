import { X509Certificate } from "node:crypto";
import { certificateBlocks, type TlsMaterial } from "./tls-material.ts";

/**
 * Tells the certificates of users from those of devices. TLS says only that some trusted authority is behind a
 * certificate, and the client chooses the rest of the chain that Node reports. Only the signature of the certificate
 * itself therefore counts, and its signer must be in one of the broker's files.
 */
export class ClientAuthorities {
  readonly #all: readonly { readonly fleet: string | undefined; readonly authority: X509Certificate }[];

  constructor({ clientCa, deviceCas = [] }: TlsMaterial) {
    const files = [{ fleet: undefined, ca: clientCa }, ...deviceCas];
    this.#all = files.flatMap(({ fleet, ca }) =>
      certificateBlocks(ca).map((block) => ({ fleet, authority: new X509Certificate(block) })),
    );
  }

  /**
   * Returns the fleet of a certificate that TLS has verified, which is undefined for a user. Returns a text if the
   * certificate does not count.
   */
  classify(der: Buffer): { readonly fleet: string | undefined } | string {
    const certificate = new X509Certificate(der);
    const [first, ...others] = this.#all.filter(({ authority }) => isSignedBy(certificate, authority));
    if (first === undefined)
      return (
        "the intermediate authority that has signed the certificate " +
        "is missing from tls.clientCaFile and tls.deviceCaFiles"
      );
    return others.every(({ fleet }) => fleet === first.fleet)
      ? first
      : "the authority that has signed the certificate belongs to several fleets";
  }
}

export const isSignedBy = (certificate: X509Certificate, authority: X509Certificate): boolean =>
  certificate.checkIssued(authority) && certificate.verify(authority.publicKey);
