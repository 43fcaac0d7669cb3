/**
 * The longest time that a test waits for a condition. It only ends tests that hang, and claims nothing about speed.
 */
export const WAIT_MS_MAX = 120_000;

/**
 * The pause between two checks is a fifth of the time waited so far, within these limits, because many conditions make
 * a call.
 */
const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 200;

/** Waits until `condition` is true. `what` names the condition in the error after a timeout. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  what: string = condition.toString(),
): Promise<void> {
  const startMs = performance.now();
  while (!(await condition())) {
    const waitedMs = performance.now() - startMs;
    if (waitedMs > WAIT_MS_MAX) throw new Error(`this did not happen within ${WAIT_MS_MAX / 1_000} s: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, waitedMs / 5))));
  }
}
