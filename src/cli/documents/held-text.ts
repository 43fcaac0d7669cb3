import { isUtf8 } from "node:buffer";
import { type FileHandle, open, unlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { QuireError } from "../../base/errors.ts";
import { KIB, MIB } from "../../base/limits.ts";
import { systemRandom } from "../../base/system-ports.ts";
import type { DecodedText } from "../lines/decode-text.ts";

const MEMORY_BYTES_MAX = 32 * MIB;
const CHUNK_BYTES = 64 * KIB;

export const lineBreaksIn = (text: string): number => text.match(/\r\n?|\n/g)?.length ?? 0;

export const refusal = (problem: string): QuireError => new QuireError("INVALID_FIELD", `${problem}. Nothing was sent`);

/**
 * A text that can be read several times, even if it comes from a pipe or its file changes. The rest of a large one is
 * in a temporary file without a name.
 */
export class HeldText {
  readonly #start: Buffer[] = [];
  readonly #interrupted: AbortSignal;
  #room: number;
  #file: FileHandle | undefined;

  constructor(interrupted: AbortSignal, memoryBytesMax = MEMORY_BYTES_MAX) {
    this.#interrupted = interrupted;
    this.#room = memoryBytesMax;
  }

  /** @throws QuireError INVALID_FIELD if the input is not text in its encoding */
  async fill({ chunks, encoding }: DecodedText): Promise<void> {
    const decoder = new TextDecoder("utf-8", { fatal: true });
    for await (const chunk of chunks) await this.#add(chunk);
    let line = 1;
    const check = (chunk?: Buffer): void => {
      try {
        line += decoder.decode(chunk, { stream: chunk !== undefined }).split("\n").length - 1;
      } catch {
        const lines = (chunk?.toString("latin1") ?? "").replace(/^[\x80-\xbf]+/, "").split("\n");
        line += Math.max(
          0,
          lines.findIndex((text) => !isUtf8(Buffer.from(text, "latin1"))),
        );
        throw refusal(`line ${line} is not ${encoding} text; name the encoding, such as --encoding windows-1252`);
      }
    };
    for await (const chunk of this.chunks()) check(chunk);
    check();
  }

  async *chunks(): AsyncGenerator<Buffer> {
    for await (const chunk of this.#stored()) {
      this.#interrupted.throwIfAborted();
      yield chunk;
    }
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }

  async *#stored(): AsyncGenerator<Buffer> {
    yield* this.#start;
    for (let position = 0; this.#file !== undefined;) {
      const { buffer, bytesRead } = await this.#file.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, position);
      if (bytesRead === 0) return;
      position += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }

  async #add(chunk: Buffer): Promise<void> {
    this.#room -= chunk.length;
    if (this.#room >= 0) return void this.#start.push(chunk);
    try {
      if (this.#file === undefined) {
        const path = join(tmpdir(), `quire-${systemRandom.uuid()}`);
        this.#file = await open(path, "wx+", 0o600);
        await unlink(path);
      }
      await this.#file.appendFile(chunk);
    } catch (thrown) {
      throw refusal(
        `cannot keep the input in ${tmpdir()} for its check: ${(thrown as Error).message}; ` +
          "set TMPDIR to a folder with more room",
      );
    }
  }
}
