import { appendFile } from "node:fs/promises";
import { QuireError } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import type { Logger } from "../../base/ports.ts";

const WAITING_LENGTH_MAX = 8 * MIB;

/**
 * Appends JSON lines to a file that only its owner can read. The file is reopened for each write, so that logrotate can
 * rename it without a signal. Lines that cannot be written go to the broker's log, because a full disk must neither
 * stop the broker nor hide a change.
 */
export class AuditFile {
  readonly #path: string;
  readonly #logger: Logger;
  #waiting: string[] = [];
  #waitingLength = 0;
  #writing: Promise<void> | undefined;

  private constructor(path: string, logger: Logger) {
    this.#path = path;
    this.#logger = logger;
  }

  /** @throws QuireError INVALID_SETTING if the file cannot be written */
  static async open(path: string, logger: Logger): Promise<AuditFile> {
    await append(path, "").catch((cause: Error) => {
      const message =
        `cannot write the audit log ${path}: ${cause.message}; ` +
        "create its folder, or choose another file (audit.file)";
      throw new QuireError("INVALID_SETTING", message, { details: { setting: "audit.file" }, cause });
    });
    return new AuditFile(path, logger);
  }

  write(line: object): void {
    const text = JSON.stringify(line);
    if (this.#waitingLength >= WAITING_LENGTH_MAX) return this.#divert([text], "the disk is too slow");
    this.#waiting.push(text);
    this.#waitingLength += text.length;
    this.#writing ??= this.#writeAll();
  }

  /** Resolves when all lines are written. */
  async close(): Promise<void> {
    await this.#writing;
  }

  async #writeAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      const lines = this.#waiting;
      this.#waiting = [];
      this.#waitingLength = 0;
      await append(this.#path, `${lines.join("\n")}\n`).catch((error: Error) => this.#divert(lines, error.message));
    }
    this.#writing = undefined;
  }

  #divert(lines: readonly string[], why: string): void {
    for (const line of lines)
      this.#logger.error({ file: this.#path, why, audit: JSON.parse(line) }, "cannot write this line to the audit log");
  }
}

const append = (path: string, text: string): Promise<void> => appendFile(path, text, { mode: 0o600 });
