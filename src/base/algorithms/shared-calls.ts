interface Running<Answer> {
  readonly answer: Promise<Answer>;
  next?: Promise<Answer>;
}

/**
 * Runs one call at a time for each key. Callers that arrive meanwhile share the next call, so no answer is older than
 * its question.
 */
export class SharedCalls<Answer> {
  readonly #running = new Map<string, Running<Answer>>();

  /** @param call must do the same for equal keys */
  run(key: string, call: () => Promise<Answer>): Promise<Answer> {
    const running = this.#running.get(key);
    if (running === undefined) return this.#start(key, call);
    const start = (): Promise<Answer> => this.#start(key, call);
    running.next ??= running.answer.then(start, start);
    return running.next;
  }

  #start(key: string, call: () => Promise<Answer>): Promise<Answer> {
    const running: Running<Answer> = {
      answer: call().finally(() => running.next === undefined && this.#running.delete(key)),
    };
    this.#running.set(key, running);
    return running.answer;
  }
}
