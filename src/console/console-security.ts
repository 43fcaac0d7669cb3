/** The settings of a broker that decide who may use its console, and how the console connects to the cluster. */
export interface ConsoleSecurity {
  /** `auth.mode` */
  readonly authMode: "off" | "optional" | "required";
  /** `auth.allowPlaintext` */
  readonly allowPlaintext: boolean;
  /** `http.openMetrics` */
  readonly openMetrics: boolean;
  /**
   * `tls.mode` and `tls.caFile`. Absent if the broker has no certificate. The console never uses that certificate as a
   * client.
   */
  readonly brokerTls?: { readonly mode: "allow" | "prefer" | "require"; readonly caFile: string };
  /** Absent without `jwt.clientId`. */
  readonly openId?: OpenIdSettings;
}

/** The settings `jwt.*` with which the console redirects to an OpenID Connect provider. */
export interface OpenIdSettings {
  readonly issuer: string;
  readonly audience: string;
  readonly clientId: string;
  readonly clientSecretFile: string;
  readonly scopes: string;
  readonly loginParameters?: string;
}

export const NO_SECURITY: ConsoleSecurity = { authMode: "off", allowPlaintext: false, openMetrics: false };
