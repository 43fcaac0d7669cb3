import type { CodePosition, Sample } from "./probe-messages.ts";

/** Taking a stack costs as much as copying this many bytes. Smaller amounts are therefore sampled. */
const SAMPLE_BYTES = 32 * 1024;
const STACK_FRAMES_MAX = 24;

/** Counts bytes by the stack of the caller. */
export class ByteCounter {
  readonly #byStack = new Map<string, { stack: readonly CodePosition[]; amount: number }>();
  readonly #random: () => number;

  constructor(random = Math.random) {
    this.#random = random;
  }

  get samples(): readonly Sample[] {
    return [...this.#byStack.values()];
  }

  /**
   * A small amount counts as `SAMPLE_BYTES` with a probability in proportion to its size, so the expected sum is the
   * true one.
   */
  add(bytes: number): void {
    if (bytes < SAMPLE_BYTES && this.#random() * SAMPLE_BYTES >= bytes) return;
    const stack = currentStack();
    const key = stack.map(({ url, lineNumber }) => `${url}:${lineNumber}`).join();
    const sample = this.#byStack.getOrInsertComputed(key, () => ({ stack, amount: 0 }));
    sample.amount += Math.max(bytes, SAMPLE_BYTES);
  }
}

function currentStack(): CodePosition[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Error.stackTraceLimit = STACK_FRAMES_MAX;
  Error.prepareStackTrace = (_, sites) => sites;
  const sites = new Error().stack as unknown as readonly NodeJS.CallSite[];
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return sites.map((site) => ({
    functionName: site.getFunctionName() ?? "",
    url: site.getFileName() ?? "",
    lineNumber: (site.getLineNumber() ?? 1) - 1,
  }));
}
