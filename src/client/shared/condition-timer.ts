/** Measures how long a condition has been true. */
export class ConditionTimer {
  #sinceMs: number | undefined;

  /**
   * Updates the condition. Returns how many milliseconds it has been true without interruption, or 0 if it is false.
   */
  update(isTrue: boolean, nowMs: number): number {
    if (isTrue) this.#sinceMs ??= nowMs;
    else this.#sinceMs = undefined;
    return this.#sinceMs === undefined ? 0 : nowMs - this.#sinceMs;
  }

  reset(): void {
    this.#sinceMs = undefined;
  }
}
