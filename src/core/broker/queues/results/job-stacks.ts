import { resultLimits } from "../../../../base/queues/job-results.ts";
import type { OffsetSet } from "../../formats/offset-set.ts";

export interface SavedStacks {
  readonly texts: readonly string[];
  readonly jobs: readonly (readonly [offset: number, text: number])[];
}

interface Stack {
  readonly text: string;
  jobs: number;
}

const JOB_BYTES = 32;
/**
 * A full store shrinks to this part of its limit, because finding the oldest entry of a Map is slow after many
 * deletions.
 */
const KEPT_PART = 0.9;

/**
 * The stack traces of the last errors in one group and partition. Equal traces are stored once. They are not part of
 * the histories, whose limit stops new jobs. Every group keeps them, because a setting would be turned on only after
 * the failure.
 */
export class JobStacks {
  /** Oldest first. */
  readonly #byOffset = new Map<number, Stack>();
  readonly #byText = new Map<string, Stack>();
  #bytes = 0;

  constructor(saved?: SavedStacks) {
    for (const [offset, text] of saved?.jobs ?? []) this.set(offset, saved?.texts[text]);
  }

  get(offset: number): string | undefined {
    return this.#byOffset.get(offset)?.text;
  }

  set(offset: number, text: string | undefined): void {
    this.#delete(offset);
    if (text === undefined) return;
    const stack = this.#byText.getOrInsertComputed(text, () => ({ text, jobs: 0 }));
    this.#byOffset.set(offset, stack);
    this.#bytes += JOB_BYTES + (stack.jobs++ === 0 ? Buffer.byteLength(text) : 0);
    if (this.#bytes <= resultLimits.stacksBytes) return;
    for (const oldest of this.#byOffset.keys()) {
      if (this.#bytes <= KEPT_PART * resultLimits.stacksBytes) return;
      this.#delete(oldest);
    }
  }

  /** Drops the traces in a range, except those of dead letters. */
  finish(from: number, to: number, dead: OffsetSet): void {
    const drop = (offset: number): void => {
      if (this.#byOffset.has(offset) && !dead.has(offset)) this.#delete(offset);
    };
    if (to - from <= this.#byOffset.size) for (let offset = from; offset < to; offset++) drop(offset);
    else for (const offset of this.#byOffset.keys()) if (offset >= from && offset < to) drop(offset);
  }

  save(): SavedStacks | undefined {
    if (this.#byOffset.size === 0) return undefined;
    const positions = new Map([...new Set(this.#byOffset.values())].map((stack, at) => [stack, at]));
    return {
      texts: [...positions.keys()].map(({ text }) => text),
      jobs: [...this.#byOffset].map(([offset, stack]) => [offset, positions.get(stack) ?? 0]),
    };
  }

  #delete(offset: number): void {
    const stack = this.#byOffset.get(offset);
    if (stack === undefined) return;
    this.#byOffset.delete(offset);
    this.#bytes -= JOB_BYTES + (--stack.jobs === 0 ? Buffer.byteLength(stack.text) : 0);
    if (stack.jobs === 0) this.#byText.delete(stack.text);
  }
}
