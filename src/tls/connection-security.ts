/** What TLS has established about an incoming connection. */
export interface ConnectionSecurity {
  readonly isEncrypted: boolean;
  /** The certificate of a user, if an authority in `tls.clientCaFile` has issued it. The certificate of a broker names no user. */
  readonly certificate: { readonly user: string; readonly expiresMs: number } | undefined;
  /** Why the certificate that the client has presented names no user, for example "it has expired". */
  readonly certificateProblem?: string;
  /** The node id in the certificate of another broker. Only on the port for brokers. */
  readonly nodeId?: number;
}

export const PLAINTEXT: ConnectionSecurity = { isEncrypted: false, certificate: undefined };
