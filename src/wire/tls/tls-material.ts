import { constants } from "node:crypto";
import type { SecureContextOptions } from "node:tls";

/** The checked contents of a broker's PEM files. It is plain data, so that it can be sent to a thread. */
export interface TlsMaterial {
  /** The broker's certificate, followed by intermediate authorities. */
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
  /** Empty if no user can log in with a certificate. */
  readonly clientCa: string;
  /** The authorities of fleets, in the order of `tls.deviceCaFiles`. Absent if there are none. */
  readonly deviceCas?: readonly { readonly fleet: string; readonly ca: string }[];
}

/** Provides the material for new connections. A renewal replaces the object in `material`. */
export interface MaterialSource {
  readonly material: TlsMaterial;
}

/** AES-128-GCM comes first, because it needs the least processor time on servers. All suites have forward secrecy. */
const CIPHERS = [
  "TLS_AES_128_GCM_SHA256",
  "TLS_AES_256_GCM_SHA384",
  "TLS_CHACHA20_POLY1305_SHA256",
  "ECDHE-ECDSA-AES128-GCM-SHA256",
  "ECDHE-RSA-AES128-GCM-SHA256",
  "ECDHE-ECDSA-AES256-GCM-SHA384",
  "ECDHE-RSA-AES256-GCM-SHA384",
  "ECDHE-ECDSA-CHACHA20-POLY1305",
  "ECDHE-RSA-CHACHA20-POLY1305",
].join(":");

/**
 * Returns the options for a broker's side of a connection. Only the authorities in `trusted` are trusted, and none if
 * it is empty.
 */
export const contextOptions = ({ cert, key }: TlsMaterial, trusted: string): SecureContextOptions => ({
  cert,
  key,
  // Node would take an empty string as a request for the public authorities.
  ca: trusted === "" ? [] : [trusted],
  ciphers: CIPHERS,
  honorCipherOrder: true,
  minVersion: "TLSv1.2",
  // A resumed session would skip the check of a certificate that has expired since. A renegotiation would be a
  // handshake that nothing paces.
  secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
});

export const certificateBlocks = (pem: string): string[] =>
  pem.split(/(?=-----BEGIN )/).filter((block) => block.startsWith("-----BEGIN CERTIFICATE"));
