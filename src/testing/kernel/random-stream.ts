import { assert } from "../../base/assert.ts";
import type { Random } from "../../base/ports.ts";
import { hashText, mixBits } from "./hash.ts";

const RANGE = 2 ** 32;

/**
 * A repeatable stream of random numbers: sfc32 (Chris Doty-Humphrey, PractRand), seeded with a number and the name of a
 * purpose. An additional draw for one purpose does not change the draws for others. The algorithm uses only integers
 * and one division, so all machines draw the same.
 */
export class RandomStream implements Random {
  #a: number;
  #b: number;
  #c: number;
  #count = 1;

  constructor(seed: number, purpose: string) {
    const begin = hashText(`${seed}/${purpose}`);
    this.#a = mixBits(begin ^ 0x9e3779b9);
    this.#b = mixBits(this.#a ^ hashText(purpose));
    this.#c = mixBits(this.#b ^ begin);
    for (let i = 0; i < 12; i++) this.#next();
  }

  below(bound: number): number {
    assert(bound >= 1 && bound <= RANGE, () => `the bound of a draw is 1 to 2^32, not ${bound}`);
    return Math.floor((this.#next() / RANGE) * bound);
  }

  /** From 0 up to, but not including, 1, in steps of 2^-32. */
  fraction(): number {
    return this.#next() / RANGE;
  }

  /** From `min` up to, but not including, `max`. */
  between(min: number, max: number): number {
    return min + this.fraction() * (max - min);
  }

  /** True with a probability of 1/n. */
  oneIn(n: number): boolean {
    return this.below(n) === 0;
  }

  pick<T>(items: readonly T[]): T | undefined {
    return items.length === 0 ? undefined : items[this.below(items.length)];
  }

  uuid(): string {
    const hex = [0, 0, 0, 0].map(() => this.#next().toString(16).padStart(8, "0")).join("");
    const variant = "89ab"[this.below(4)];
    return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-${variant}${hex.slice(17, 20)}-${hex.slice(20)}`;
  }

  #next(): number {
    const sum = (this.#a + this.#b + this.#count) | 0;
    this.#count = (this.#count + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }
}
