import { WAIT_MS_MAX } from "../../support/until.ts";

/** Turns the silence of a broker into an error, which the finder reports with its sequence. */
export function withDeadline<T>(work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`a broker has not answered for ${WAIT_MS_MAX} ms`)), WAIT_MS_MAX);
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
