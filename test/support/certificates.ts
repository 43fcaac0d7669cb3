/** Certificates for tests, made by the code of `quire certs`. */
import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createAuthority, createKey, type Holder, issueCertificate } from "../../src/cli/certs/certificate.ts";

const DAY_MS = 86_400_000;

export interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** Whom a certificate names, and how it differs from a good one. */
export type CertificateRequest = (
  | { readonly broker: number; readonly hosts?: readonly string[]; readonly coversMachine?: boolean }
  | { readonly user: string }
) & {
  /**
   * Counted from now, and rounded down to a whole second. A negative value makes an expired certificate. The default is
   * a year.
   */
  readonly expiresInMs?: number;
};

export interface TestCertificates {
  readonly caFile: string;
  broker(nodeId: number): CertificateFiles;
  user(name: string): CertificateFiles;
  /**
   * Makes a further certificate with a new key, in new files. To renew a certificate, rename or copy them over the old
   * ones.
   */
  issue(request: CertificateRequest): Promise<CertificateFiles>;
}

/**
 * Makes an authority and certificates in `folder`. Those of brokers are valid for 127.0.0.1 and localhost. Each call
 * makes another authority, so a second call with another folder returns certificates that the first does not trust.
 */
export async function makeCertificates(
  folder: string,
  holders: { brokers?: readonly number[]; users?: readonly string[]; coversMachine?: boolean } = {},
): Promise<TestCertificates> {
  const startMs = Date.now() - 1_000 * DAY_MS;
  const authority = await createAuthority({ startMs, expiresMs: Date.now() + 3_650 * DAY_MS });
  const caFile = join(folder, "ca.crt");
  await mkdir(folder, { recursive: true });
  await writeFile(caFile, authority.certificate);
  let issued = 0;

  async function issue(request: CertificateRequest): Promise<CertificateFiles> {
    const holder: Holder =
      "user" in request
        ? { kind: "user", name: request.user }
        : {
            kind: "broker",
            nodeId: request.broker,
            hosts: request.hosts ?? ["127.0.0.1", "localhost"],
            coversMachine: request.coversMachine ?? false,
          };
    const path = join(folder, `${holder.kind}-${++issued}`);
    const files = { certFile: `${path}.crt`, keyFile: `${path}.key` };
    const key = createKey();
    const validity = { startMs, expiresMs: Date.now() + (request.expiresInMs ?? 365 * DAY_MS) };
    await writeFile(files.keyFile, key, { mode: 0o600 });
    await writeFile(files.certFile, await issueCertificate({ authority, holder, keyOf: key, validity }));
    return files;
  }

  const made = new Map<number | string, CertificateFiles>();
  for (const broker of holders.brokers ?? [])
    made.set(broker, await issue({ broker, coversMachine: holders.coversMachine ?? false }));
  for (const user of holders.users ?? []) made.set(user, await issue({ user }));
  const filesOf = (holder: number | string): CertificateFiles =>
    made.get(holder) ?? assert.fail(`no certificate was made for ${holder}`);
  return { caFile, broker: filesOf, user: filesOf, issue };
}
