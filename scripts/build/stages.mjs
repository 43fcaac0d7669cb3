// Skips the stages of the build whose files have not changed.
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/**
 * @typedef {Record<string, string | null>} Stamps The size and time of each file by its path, or null if the file is
 *   missing.
 */

/** The stages of a build in one folder. All paths are relative to that folder, with forward slashes. */
export class Stages {
  /** Whether any stage was not skipped. */
  hasWorked = false;
  #root;
  #commonInputs;

  /**
   * @param {string} root
   * @param {readonly string[]} commonInputs A change of one of these files repeats every stage in full.
   */
  constructor(root, commonInputs) {
    this.#root = root;
    this.#commonInputs = commonInputs;
  }

  /**
   * Calls `make`, unless the inputs and the outputs are exactly as after its last success. Returns the outputs.
   *
   * The inputs are stamped before `make`, so an edit during the build counts as a change. The record is written after
   * it, so a stage that fails or is interrupted runs again.
   *
   * @param {string} name
   * @param {readonly string[]} inputs
   * @param {(isUnchanged: (file: string) => boolean) => Promise<string[]> | string[]} make Returns all outputs, also
   *   those that it has left alone.
   */
  async run(name, inputs, make) {
    const folder = join(this.#root, "dist", ".stages");
    const recordFile = join(folder, `${name}.json`);
    const last = readRecord(recordFile);
    const now = {
      common: this.#stampsOf(this.#commonInputs),
      inputs: this.#stampsOf(inputs),
      outputs: this.#stampsOf(Object.keys(last?.outputs ?? {})),
    };
    if (isSame(now, last)) return Object.keys(now.outputs);

    this.hasWorked = true;
    const before = isSame(now.common, last?.common) ? { ...last?.inputs, ...last?.outputs } : {};
    const outputs = await make((file) => before[file] === (now.inputs[file] ?? now.outputs[file] ?? "unknown"));
    mkdirSync(folder, { recursive: true });
    writeFileSync(recordFile, JSON.stringify({ ...now, outputs: this.#stampsOf(outputs) }));
    return outputs;
  }

  /** @param {readonly string[]} files @returns {Stamps} */
  #stampsOf(files) {
    const stamps = files.map((file) => {
      const stats = statSync(`${this.#root}/${file}`, { throwIfNoEntry: false });
      return [file, stats === undefined ? null : `${stats.size} ${stats.mtimeMs}`];
    });
    return Object.fromEntries(stamps);
  }
}

/** @param {unknown} a @param {unknown} b */
const isSame = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/** @param {string} file @returns {{ common: Stamps, inputs: Stamps, outputs: Stamps } | undefined} */
function readRecord(file) {
  try {
    return JSON.parse(readFileSync(file, "utf8"));
  } catch {
    // The record is missing, or its build was killed while writing it.
    return undefined;
  }
}
