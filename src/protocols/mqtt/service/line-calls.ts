import { countdown } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import type { Dial } from "../../../server/routing/peers/lines.ts";
import type { Line, LineEvents } from "../../../server/routing/peers/pipe.ts";
import { isMissing } from "../../../server/routing/topic-lookup.ts";
import { mqttLimits } from "../model/mqtt-limits.ts";
import type { LeaderCall, LeaderCalls } from "./leader-calls-port.ts";
import type { MqttRouting } from "./mqtt-routing.ts";
import { expected, retrying } from "./retrying.ts";

/**
 * A call is a line whose greeting is the request, and whose only value is the answer. The released requests of MQTT
 * have this form; a new one uses `Peers.define`.
 */
export class LineCalls implements LeaderCalls {
  readonly #routing: MqttRouting;
  readonly #stopped: AbortSignal;

  constructor(routing: MqttRouting, stopped: AbortSignal) {
    this.#routing = routing;
    this.#stopped = stopped;
  }

  define<Request, Answer>(
    kind: string,
    handle: LeaderCall<Request, Answer>,
    timeoutMs: number = mqttLimits.requestMs,
  ): LeaderCall<Request, Answer> {
    const dial = this.#serve(kind, handle);
    return (partition, request) => {
      const { clock, view } = this.#routing;
      const remainingMs = countdown(clock, timeoutMs);
      // The view of the asked broker may lack a new topic.
      const isFinal = (error: QuireError): boolean =>
        remainingMs() === 0 || view.partitionOf(partition) === undefined || isPermanent(error);
      const open = (events: LineEvents): Line => dial.toLeader(partition, request, events);
      return retrying(
        this.#routing,
        this.#stopped,
        () => this.#ask(open, kind, remainingMs()) as Promise<Answer>,
        isFinal,
      );
    };
  }

  /** Like `define`, for a request to a certain broker. It is not repeated, because no other broker can answer it. */
  defineForBrokers<Request, Answer>(kind: string, handle: (request: Request) => Promise<Answer>, timeoutMs: number) {
    const dial = this.#serve(kind, (_partition, request: Request) => handle(request));
    return (nodeId: NodeId, request: Request) =>
      this.#ask((events) => dial.toBroker(nodeId, request, events), kind, timeoutMs) as Promise<Answer>;
  }

  #serve<Request, Answer>(kind: string, handle: LeaderCall<Request, Answer>): Dial {
    return this.#routing.peers.stream(kind, (partition, request, line) => {
      void handle(partition as ReplicaSetId, request as Request).then(
        (answer) => {
          line.send(answer);
          line.close();
        },
        (thrown: unknown) => line.close(expected(thrown)),
      );
      return { receive() {}, ended() {} };
    });
  }

  #ask(open: (events: LineEvents) => Line, kind: string, timeoutMs: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const ended = (why: QuireError): void => {
        timer.cancel();
        reject(why);
      };
      const line = open({ receive: resolve, ended });
      const timer = this.#routing.clock.after(timeoutMs, () => {
        line.close();
        reject(
          new QuireError(
            "DEADLINE",
            `a broker has not answered the request ${kind} within ${Math.round(timeoutMs)} ms; try again`,
          ),
        );
      });
    });
  }
}

const isPermanent = (error: QuireError): boolean =>
  error.retry === "never" && error.reason !== "REPLICA_FAILED" && !isMissing(error);
