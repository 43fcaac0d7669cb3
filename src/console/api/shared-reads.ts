import { HttpError } from "./api-error.js";

/** The maximum number of different reads under way. */
const READS_MAX = 200;

/**
 * Answers identical requests that are under way at the same time with one result, so that many browsers cost the
 * cluster, and the memory, as much as one.
 */
export class SharedReads {
  readonly #underWay = new Map<string, Promise<Buffer>>();

  /** @param request identifies the read and its visitor. @throws HttpError 503 if too many reads are under way */
  read(request: string, run: () => Promise<Buffer>): Promise<Buffer> {
    const shared = this.#underWay.get(request);
    if (shared !== undefined) return shared;
    if (this.#underWay.size >= READS_MAX)
      throw new HttpError(503, `${READS_MAX} requests are under way; try again in a moment`);
    const reading = run().finally(() => this.#underWay.delete(request));
    this.#underWay.set(request, reading);
    return reading;
  }
}
