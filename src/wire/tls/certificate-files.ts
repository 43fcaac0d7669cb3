import { readFile, stat } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { CERTIFICATE_WARNING_MS, MIB } from "../../base/limits.ts";
import type { Clock, Logger, Timer } from "../../base/ports.ts";
import {
  type CertificateExpiry,
  checkMaterial,
  checkSameCluster,
  type FileName,
  pathOf,
  type TlsFiles,
  unusableFile,
} from "./check-material.ts";
import type { MaterialSource, TlsMaterial } from "./tls-material.ts";

export interface CertificateFilesOptions {
  readonly files: TlsFiles;
  readonly nodeId: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

const DAY_MS = 86_400_000;
const READ_INTERVAL_MS = 1_000;
/** Changed files must be the same again after this time. A renewal replaces several files, one after the other. */
const SETTLE_MS = 200;
const FILE_BYTES_MAX = MIB;

/**
 * The certificate, key and authorities of a broker. Changed files are loaded only if they pass the same checks as at
 * the start; otherwise the old material stays in use.
 *
 * The files are read at intervals and compared by content. Notifications of the file system would miss a replaced
 * symbolic link further up in the path, which is how Kubernetes updates secrets, and changes on network file systems.
 */
export class CertificateFiles implements MaterialSource {
  readonly #options: CertificateFilesOptions;
  readonly #daily: Timer;
  readonly #followers: ((material: TlsMaterial) => void)[] = [];
  #material: TlsMaterial;
  #expiries: readonly CertificateExpiry[];
  /** The result of the previous read: the contents, or the reason why a file was unreadable. */
  #lastRead: TlsMaterial | string;
  #loggedProblem = "";
  /** Undefined after `close`. */
  #nextRead: Timer | undefined;

  private constructor(options: CertificateFilesOptions, material: TlsMaterial) {
    this.#options = options;
    this.#expiries = this.#check(material);
    this.#material = material;
    this.#lastRead = material;
    this.#warnOfExpiry();
    this.#daily = options.clock.every(DAY_MS, () => this.#warnOfExpiry());
    this.#readAfter(READ_INTERVAL_MS);
  }

  /** @throws QuireError INVALID_SETTING if a file is unreadable, or its content cannot be used */
  static async open(options: CertificateFilesOptions): Promise<CertificateFiles> {
    return new CertificateFiles(options, await readMaterial(options.files));
  }

  get material(): TlsMaterial {
    return this.#material;
  }

  /** When the material in use expires, for each file with certificates. */
  get expiries(): readonly CertificateExpiry[] {
    return this.#expiries;
  }

  /** Calls `follower` now with the material in use, and after each renewal. */
  follow(follower: (material: TlsMaterial) => void): void {
    this.#followers.push(follower);
    follower(this.#material);
  }

  close(): void {
    this.#daily.cancel();
    this.#nextRead?.cancel();
    this.#nextRead = undefined;
  }

  #readAfter(delayMs: number): void {
    this.#nextRead = this.#options.clock.after(delayMs, () => void this.#read());
  }

  async #read(): Promise<void> {
    const read = await readMaterial(this.#options.files).catch((thrown: unknown) => toQuireError(thrown).message);
    if (this.#nextRead === undefined) return;
    const hasSettled = isDeepStrictEqual(read, this.#lastRead);
    this.#lastRead = read;
    this.#readAfter(hasSettled ? READ_INTERVAL_MS : SETTLE_MS);
    if (!hasSettled) return;
    const problem = typeof read === "string" ? read : this.#load(read);
    if (problem !== "" && problem !== this.#loggedProblem) {
      this.#options.logger.warn(
        { why: problem },
        "the changed TLS files cannot be used; the broker keeps the certificates that it has loaded",
      );
    }
    this.#loggedProblem = problem;
  }

  /**
   * Returns why the material cannot be used, or an empty text. Refused material is checked at every read, because a
   * certificate may become valid later.
   */
  #load(material: TlsMaterial): string {
    if (isDeepStrictEqual(material, this.#material)) return "";
    try {
      const { files } = this.#options;
      if (files.ofListener === undefined) checkSameCluster({ loaded: this.#material, changed: material }, files);
      this.#expiries = this.#check(material);
    } catch (thrown) {
      return toQuireError(thrown).message;
    }
    this.#material = material;
    const expires = Object.fromEntries(
      this.#expiries.map(({ kind, expiresMs }) => [kind, new Date(expiresMs).toISOString()]),
    );
    this.#options.logger.info({ expires }, "loaded the changed TLS files; new connections use them");
    this.#warnOfExpiry();
    for (const follower of this.#followers) follower(material);
    return "";
  }

  #check(material: TlsMaterial): readonly CertificateExpiry[] {
    const { files, nodeId, clock } = this.#options;
    return checkMaterial(material, { files, nodeId, nowMs: clock.wallMs() });
  }

  #warnOfExpiry(): void {
    const { clock, logger } = this.#options;
    for (const { kind, file, subject, expiresMs } of this.#expiries) {
      const leftMs = expiresMs - clock.wallMs();
      if (leftMs > CERTIFICATE_WARNING_MS) continue;
      const fields = {
        kind,
        file,
        subject,
        expires: new Date(expiresMs).toISOString(),
        daysLeft: Math.max(0, Math.floor(leftMs / DAY_MS)),
      };
      const remedy = kind === "broker" ? "renew it" : "renew it, or remove it from the file if it is no longer used";
      logger.warn(fields, `a certificate ${leftMs < 0 ? "has expired" : "expires soon"}; ${remedy}`);
    }
  }
}

async function readMaterial(files: TlsFiles): Promise<TlsMaterial> {
  const deviceCas = [];
  for (const [at, { fleet }] of files.deviceCaFiles?.entries() ?? [])
    deviceCas.push({ fleet, ca: await readPem(files, at) });
  return {
    cert: await readPem(files, "certFile"),
    key: await readPem(files, "keyFile"),
    ca: files.ofListener && files.caFile === "" ? "" : await readPem(files, "caFile"),
    clientCa: files.clientCaFile === "" ? "" : await readPem(files, "clientCaFile"),
    ...(deviceCas.length > 0 && { deviceCas }),
  };
}

async function readPem(files: TlsFiles, name: FileName): Promise<string> {
  const path = pathOf(files, name);
  if (path === "")
    throw new QuireError(
      "INVALID_SETTING",
      `tls.${name} is not set; TLS needs tls.certFile, tls.keyFile and tls.caFile`,
    );
  const unreadable = ({ code, message }: NodeJS.ErrnoException): never => {
    if (code === "ENOENT") throw unusableFile(files, name, "does not exist; correct the path");
    if (code === "EACCES")
      throw unusableFile(
        files,
        name,
        "cannot be read by the user who runs the broker; change its owner or its permissions",
      );
    throw unusableFile(files, name, `cannot be read: ${message}`);
  };
  const found = await stat(path).catch(unreadable);
  if (!found.isFile()) throw unusableFile(files, name, "is not a file; name the PEM file itself");
  if (found.size > FILE_BYTES_MAX)
    throw unusableFile(files, name, `has ${found.size} bytes; the limit for a PEM file is ${FILE_BYTES_MAX}`);
  return await readFile(path, "utf8").catch(unreadable);
}
