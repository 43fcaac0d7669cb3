/**
 * The file in which a broker regularly saves the cluster time. A starting broker compares its clock with the saved
 * time. The file may be missing.
 */
import { decodeCheckedJson, encodeCheckedJson } from "./checked-json.ts";
import { type Files, replaceFile } from "./files.ts";

const NAME = "time";

export class TimeFile {
  readonly #files: Files;
  readonly #folder: string;

  /** @param folder a broker's data folder, which must exist */
  constructor(files: Files, folder: string) {
    this.#files = files;
    this.#folder = folder;
  }

  /** Returns the saved time in milliseconds since 1970, or undefined if the file is missing or damaged. */
  async load(): Promise<number | undefined> {
    const bytes = await this.#files.readAll(`${this.#folder}/${NAME}`).catch(() => undefined);
    const saved = bytes && (decodeCheckedJson(bytes) as { readonly clusterTimeMs?: unknown } | undefined);
    return Number.isSafeInteger(saved?.clusterTimeMs) ? (saved?.clusterTimeMs as number) : undefined;
  }

  save(clusterTimeMs: number): Promise<void> {
    return replaceFile(this.#files, this.#folder, NAME, encodeCheckedJson({ clusterTimeMs }));
  }
}
