/** Resolves when `work` has ended or `signal` is aborted. @throws the error of `work`, unless `signal` is aborted */
export async function endedOrAborted(work: Promise<void>, signal: AbortSignal): Promise<void> {
  let stop = (): void => {};
  const aborted = new Promise<void>((resolve) => {
    stop = resolve;
    if (signal.aborted) resolve();
    else signal.addEventListener("abort", stop);
  });
  try {
    await Promise.race([work, aborted]);
  } catch (thrown) {
    if (!signal.aborted) throw thrown;
  } finally {
    signal.removeEventListener("abort", stop);
  }
}
