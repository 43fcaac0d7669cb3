/** The TLS settings of a client, and the certificates that they name. */
import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContext } from "node:tls";

/**
 * Each of the authority, the certificate and the key is given as PEM text or as a file. The settings are plain data, so
 * that another thread can get them.
 */
export interface ClientTls {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly caFile?: string;
  readonly certFile?: string;
  readonly keyFile?: string;
  readonly serverName?: string;
}

/** @internal */
interface LoadedTls {
  readonly context: SecureContext;
  /** The client's certificate as PEM text. */
  readonly cert: string | undefined;
  readonly ca: string | undefined;
}

const lastLoaded = new WeakMap<ClientTls, LoadedTls>();

/**
 * Reads the files again. If they are unusable, returns the last usable state, because a renewal replaces the key and
 * the certificate one after the other.
 *
 * @throws Error if the settings have never been usable. The message contains no part of a key.
 * @internal
 */
export function loadClientTls(tls: ClientTls): LoadedTls {
  const last = lastLoaded.get(tls);
  try {
    const ca = readPem(tls, "ca", "CERTIFICATE");
    const cert = readPem(tls, "cert", "CERTIFICATE");
    if (last !== undefined && last.ca === ca && last.cert === cert) return last;
    const loaded = { context: createContext(ca, cert, readPem(tls, "key", "PRIVATE KEY")), ca, cert };
    lastLoaded.set(tls, loaded);
    return loaded;
  } catch (thrown) {
    if (last === undefined) throw thrown;
    return last;
  }
}

function readPem(tls: ClientTls, name: "ca" | "cert" | "key", label: string): string | undefined {
  const file = tls[`${name}File`];
  let text = tls[name];
  try {
    if (file !== undefined) text = readFileSync(file, "utf8");
  } catch (thrown) {
    throw new Error(
      `${name}File ${file} cannot be read (${(thrown as NodeJS.ErrnoException).code}); ` +
        "check the path and its permissions",
    );
  }
  // Node ignores an authority that is not PEM, and would then report every broker as unknown.
  if (text === undefined || text.includes(`${label}-----`)) return text;
  const what = label.toLowerCase();
  throw new Error(
    file === undefined
      ? `${name} contains no ${what} in PEM format; for a path, use ${name}File`
      : `${name}File ${file} contains no ${what} in PEM format`,
  );
}

function createContext(ca: string | undefined, cert: string | undefined, key: string | undefined): SecureContext {
  try {
    return createSecureContext({ ca, cert, key, minVersion: "TLSv1.2" });
  } catch (thrown) {
    const { code, reason } = thrown as { code?: string; reason?: string };
    throw new Error(
      `the client's certificate and key cannot be used (${reason ?? code}); ` +
        "they must belong together, and the key must not be encrypted",
    );
  }
}
