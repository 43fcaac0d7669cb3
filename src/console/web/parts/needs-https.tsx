/** Takes the place of a form, because a password would cross the network before the server could refuse it. */
export const NeedsHttps = () => (
  <p class="note warning" role="alert">
    <span>
      This connection is not encrypted, so it cannot carry a password or a token. Open the console with{" "}
      <code>https://</code>, which needs the broker's setting <code>tls.certFile</code>. Behind a proxy with HTTPS, set{" "}
      <code>auth.allowPlaintext</code>.
    </span>
  </p>
);
