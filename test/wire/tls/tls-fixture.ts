/** Certificates and raw connections for the tests of TLS. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect as connectPlain, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { type ConnectionOptions, connect, type TLSSocket } from "node:tls";
import type { TlsMaterial } from "../../../src/wire/tls/tls-material.ts";
import { type CertificateFiles, makeCertificates } from "../../support/certificates.ts";

export const folder = mkdtempSync(join(tmpdir(), "quire-tls-"));
process.once("exit", () => rmSync(folder, { recursive: true, force: true }));

export const ours = await makeCertificates(join(folder, "ours"), { brokers: [1, 2, 3], users: ["ada"] });
export const foreign = await makeCertificates(join(folder, "foreign"), { brokers: [1, 2], users: ["ada"] });

/** The first bytes of a client of HTTP/2, with empty settings. */
export const HTTP2_PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";

export const read = (file: string): string => readFileSync(file, "utf8");
export const pemOf = ({ certFile, keyFile }: CertificateFiles) => ({ cert: read(certFile), key: read(keyFile) });

/** The material of a broker that trusts our authority for brokers and for users. */
export const materialOf = (files: CertificateFiles): TlsMaterial => ({
  ...pemOf(files),
  ca: read(ours.caFile),
  clientCa: read(ours.caFile),
});

/** Resolves after the handshake with a server of our authority. */
export function connectTls(context: TestContext, port: number, options: ConnectionOptions = {}): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port, ca: read(ours.caFile), ...options }, () => resolve(socket));
    socket.on("error", reject);
    context.after(() => socket.destroy());
  });
}

/** Opens a TCP connection that sends `bytes` and nothing more. */
export function connectRaw(context: TestContext, port: number, bytes: Buffer | string = ""): Socket {
  const socket = connectPlain(port, "127.0.0.1").on("error", () => {});
  socket.resume().write(bytes);
  context.after(() => socket.destroy());
  return socket;
}

export const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(":") + 1));
