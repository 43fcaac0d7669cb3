import { QuireError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import { NoAnswerError } from "../../base/no-answer-error.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock, Timer } from "../../base/ports.ts";

const TICK_MS = 200;
/**
 * A call ends at this tick after its broker was replaced. A healthy broker answers before, and only its answer can say
 * whether a write took effect.
 */
const REPLACED_TICKS = 3;

export interface Callee {
  readonly nodeId: NodeId;
  /** Whether another broker is in charge of the request now. */
  isReplaced(): boolean;
}

interface RemoteCall {
  readonly callee: Callee;
  readonly giveUp: (error: NoAnswerError) => void;
  replacedTicks: number;
}

/**
 * Ends the calls to a broker that has lost its role and does not answer them, for example because its disk hangs. The
 * links end the calls to a broker that is lost altogether. All calls share a timer, because a watcher of the view for
 * each one would cost too much.
 */
export class RemoteCalls {
  readonly #clock: Clock;
  readonly #calls = new Set<RemoteCall>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs `ask` with a signal that is aborted together with `signal`, and when the call is given up.
   *
   * @throws NoAnswerError if the call is given up; otherwise the error of `ask`
   */
  run<Answer>(callee: Callee, signal: AbortSignal, ask: (signal: AbortSignal) => Promise<Answer>): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const ended = new AbortController();
      if (signal.aborted) ended.abort(signal.reason);
      const answer = ask(ended.signal);
      const stopListening = onAbort(signal, () => ended.abort(signal.reason));
      const giveUp = (error: NoAnswerError): void => {
        reject(error);
        ended.abort(error);
      };
      const call: RemoteCall = { callee, giveUp, replacedTicks: 0 };
      this.#calls.add(call);
      this.#timer ??= this.#clock.every(TICK_MS, () => this.#tick());
      answer.then(resolve, reject).finally(() => {
        this.#calls.delete(call);
        stopListening();
      });
    });
  }

  #tick(): void {
    for (const call of this.#calls) {
      call.replacedTicks = call.callee.isReplaced() ? call.replacedTicks + 1 : 0;
      if (call.replacedTicks < REPLACED_TICKS) continue;
      this.#calls.delete(call);
      call.giveUp(replaced(call.callee.nodeId));
    }
    if (this.#calls.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}

const replaced = (nodeId: NodeId): NoAnswerError =>
  new NoAnswerError(
    new QuireError("BROKER_UNREACHABLE", `broker ${nodeId} was replaced before it answered`, { details: { nodeId } }),
    true,
  );
