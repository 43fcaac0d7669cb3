/**
 * Runs the steps in order, and continues after a step that fails. When a broker stops, the last step unlocks its data
 * folder, and must run even after an error.
 *
 * @throws the first error, after the last step
 */
export async function endAll(steps: Iterable<() => unknown>): Promise<void> {
  const errors: unknown[] = [];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
