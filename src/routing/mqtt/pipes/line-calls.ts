import { countdown } from "../../../base/call-context.js";
import { QuireError } from "../../../base/errors.js";
import type { ReplicaSetId } from "../../../base/ids.js";
import { mqttLimits } from "../../../base/mqtt/mqtt-limits.js";
import type { Routing } from "../../routing.js";
import { isMissing } from "../../topic-lookup.js";
import type { LeaderCall, LeaderCalls } from "../leader-calls-port.js";
import { expected, retrying } from "../retrying.js";
import type { Lines } from "./lines.js";

/** A call is a line whose greeting is the request, and whose only value is the answer. */
export class LineCalls implements LeaderCalls {
  readonly #routing: Routing;
  readonly #lines: Lines;
  readonly #stopped: AbortSignal;

  constructor(routing: Routing, lines: Lines, stopped: AbortSignal) {
    this.#routing = routing;
    this.#lines = lines;
    this.#stopped = stopped;
  }

  define<Request, Answer>(kind: string, handle: LeaderCall<Request, Answer>): LeaderCall<Request, Answer> {
    this.#lines.serve(kind, (partition, request, line) => {
      void handle(partition, request as Request).then(
        (answer) => {
          line.send(answer);
          line.close();
        },
        (thrown: unknown) => line.close(expected(thrown)),
      );
      return { receive() {}, ended() {} };
    });
    return (partition, request) => {
      const { clock, view } = this.#routing;
      const remainingMs = countdown(clock, mqttLimits.requestMs);
      // The view of the asked broker may lack a new topic.
      const isFinal = (error: QuireError): boolean => remainingMs() === 0 || view.partitionOf(partition) === undefined || isLasting(error);
      return retrying(this.#routing, this.#stopped, () => this.#ask(partition, kind, request, remainingMs()) as Promise<Answer>, isFinal);
    };
  }

  #ask(partition: ReplicaSetId, kind: string, request: unknown, timeoutMs: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const ended = (why: QuireError): void => {
        timer.cancel();
        reject(why);
      };
      const line = this.#lines.open(partition, kind, request, { receive: resolve, ended });
      const timer = this.#routing.clock.after(timeoutMs, () => {
        line.close();
        reject(new QuireError("DEADLINE", `a leader has not answered the request ${kind} within ${mqttLimits.requestMs} ms; try again`));
      });
    });
  }
}

const isLasting = (error: QuireError): boolean => error.retry === "never" && error.reason !== "REPLICA_FAILED" && !isMissing(error);
