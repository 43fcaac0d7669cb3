import { InFlightMap } from "../../../../base/algorithms/in-flight-map.ts";
import { unreachable } from "../../../../base/assert.ts";
import { countdown } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { lineLimits } from "../../../../base/limits.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { Timer } from "../../../../base/ports.ts";
import { stranded } from "../../../../base/refusals.ts";
import { pause } from "../../../../base/waiting.ts";
import { fromOutcome } from "../../../../server/routing/peer-outcome.ts";
import type { Line } from "../../../../server/routing/peers/pipe.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { HostRequest } from "../../state/sessions/steps.ts";
import type { CoordinatorParts } from "../coordinator/coordinators.ts";
import type { AnswerTo, CoordinatorNote, Given, HostNote } from "../coordinator-notes.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { pauseAfter } from "../retrying.ts";
import { evictionError } from "../session-refusals.ts";

export interface ConnectionHandler {
  readonly hasEnded?: boolean;
  /** Repeats all in-flight messages or shared deliveries after a change of the coordinator. */
  given(given: Given): void;
  end(why: QuireError): void;
}

interface Pending {
  readonly note: HostNote;
  readonly done: (answer: unknown) => void;
  wasSent: boolean;
}

const ARRIVAL_CHECK_MS = 500;

type Arrival = HostRequest & { readonly kind: "connect" | "join" };

/**
 * The connections of this host at one coordinator. Requests are repeated in their order until a leader has answered
 * them.
 */
export class CoordinatorLine {
  readonly #routing: MqttRouting<CoordinatorParts>;
  readonly #partition: ReplicaSetId;
  readonly #host: string;
  readonly #byConnection = new Map<number, ConnectionHandler>();
  readonly #pending = new InFlightMap<number, Pending>();
  #lastId = 0;
  #line: Line | undefined;
  #isWelcomed = false;
  #failures = 0;
  /** Runs while the line is needed and not welcomed. */
  #outage: Timer | undefined;

  constructor(routing: MqttRouting<CoordinatorParts>, partition: ReplicaSetId, host: string) {
    this.#routing = routing;
    this.#partition = partition;
    this.#host = host;
  }

  /**
   * Registers a connection. `accepted` is called before any later note. A request that is given up is never repeated,
   * because it could replace the client's next connection.
   *
   * @param undo ends a connection that the coordinator may have registered
   * @throws QuireError
   */
  arrive<Request extends Arrival, Holder extends ConnectionHandler>(
    request: Request,
    {
      undo,
      signal,
      accepted,
    }: {
      readonly undo: HostRequest;
      readonly signal: AbortSignal;
      accepted(connectionId: number, answer: AnswerTo<Request>): Holder;
    },
  ): Promise<Holder> {
    return new Promise((resolve, reject) => {
      const connectionId = this.#lastId + 1;
      const giveUp = (why: unknown): void => {
        const wasSent = this.#pending.get(connectionId)?.wasSent;
        finish();
        this.#pending.delete(connectionId);
        if (wasSent) this.ask(connectionId, undo);
        reject(why);
      };
      const finish = (): void => {
        timer.cancel();
        unlisten();
      };
      signal.throwIfAborted();
      const { view, clock } = this.#routing;
      const leftMs = countdown(clock, mqttLimits.requestMs);
      const timer = clock.every(ARRIVAL_CHECK_MS, () => {
        if (leftMs() === 0) giveUp(noAnswer());
        else if (!this.#isWelcomed && view.endsWaits) giveUp(stranded(view.self));
      });
      const unlisten = onAbort(signal, () => giveUp(signal.reason));
      this.ask(connectionId, request, (answer) => {
        finish();
        if (answer instanceof QuireError) {
          // A repeated request can fail although its first copy has registered the connection.
          if (answer.reason === "DEADLINE") this.ask(connectionId, undo);
          return reject(answer);
        }
        const holder = accepted(connectionId, answer);
        this.#byConnection.set(connectionId, holder);
        resolve(holder);
      });
    });
  }

  /** `done` is called before any later note is handled. */
  ask<Request extends HostRequest>(
    connectionId: number,
    request: Request,
    done: (answer: AnswerTo<Request> | QuireError) => void = () => {},
  ): void {
    const note: HostNote = [++this.#lastId, connectionId, request];
    this.#pending.set(note[0], { note, done: done as Pending["done"], wasSent: this.#isWelcomed });
    if (this.#isWelcomed) this.#line?.send(note);
    else if (this.#outage === undefined) this.#open();
  }

  /** Like `ask`. @throws QuireError */
  request<Request extends HostRequest>(connectionId: number, request: Request): Promise<AnswerTo<Request>> {
    return new Promise((resolve, reject) =>
      this.ask(connectionId, request, (answer) => (answer instanceof QuireError ? reject(answer) : resolve(answer))),
    );
  }

  /**
   * Ends a connection after the grace period, unless its client has returned. The coordinator does so only for a host
   * that is gone, but a broker with a sick disk sends its clients away and stays.
   */
  async endAfterGrace(connectionId: number): Promise<void> {
    const { clock, mqtt } = this.#routing;
    // A client that returns at the last moment first waits for this connection to leave.
    await pause(clock, mqttLimits.graceMs + 2 * mqttLimits.takeoverMs, mqtt.stopped);
    if (!mqtt.stopped.aborted) this.ask(connectionId, { kind: "disconnect", sendsWill: true });
  }

  /** Whether the line has broken, and no leader has welcomed it since. */
  get isDown(): boolean {
    return this.#failures > 0;
  }

  get byConnection(): ReadonlyMap<number, ConnectionHandler> {
    return this.#byConnection;
  }

  /** Passes on no further notes about a connection. */
  forget(connectionId: number): void {
    this.#byConnection.delete(connectionId);
  }

  #open(): void {
    const { coordinators, stopped } = this.#routing.mqtt;
    if (stopped.aborted || this.#byConnection.size + this.#pending.size === 0) return this.#endOutage();
    this.#beginOutage();
    this.#line = coordinators.dial.toLeader(this.#partition, this.#host, {
      receive: (note) => this.#receive(note as CoordinatorNote),
      ended: () => {
        this.#isWelcomed = false;
        this.#beginOutage();
        void pauseAfter(this.#routing, ++this.#failures, stopped).then(() => this.#open());
      },
    });
  }

  #beginOutage(): void {
    const { heartbeatMs } = lineLimits;
    const { graceMs } = mqttLimits;
    let ticks = 0;
    let isEnding = false;
    this.#outage ??= this.#routing.clock.every(heartbeatMs, () => {
      if (++ticks * heartbeatMs < graceMs || isEnding) return;
      isEnding = true;
      void this.#abandon([...this.#byConnection.keys()]).then(() => (isEnding = false));
    });
  }

  #abandon(connectionIds: readonly number[]): Promise<void> {
    const why = evictionError("abandoned");
    return this.#routing.scheduler.of({}).each(connectionIds, (id) => this.#byConnection.get(id)?.end(why));
  }

  #endOutage(): void {
    this.#outage?.cancel();
    this.#outage = undefined;
    this.#failures = 0;
  }

  #receive(note: CoordinatorNote): void {
    switch (note[0]) {
      case "welcome":
        return this.#welcome(new Map(note[1]));
      case "answer": {
        const pending = this.#pending.get(note[1]);
        this.#pending.delete(note[1]);
        return pending?.done(fromOutcome(note[2]));
      }
      case "given":
        return this.#byConnection.get(note[1])?.given(note[2]);
      case "end":
        return this.#byConnection.get(note[1])?.end(evictionError(note[2]));
      case "probe":
        return this.#answerProbe(note[1]);
      default:
        unreachable(note);
    }
  }

  /** A connection that has ended is forgotten after its last messages. The coordinator asks again until then. */
  #answerProbe(connectionId: number): void {
    const holder = this.#byConnection.get(connectionId);
    if (holder?.hasEnded) return;
    const isOpen = holder !== undefined || this.#pending.get(connectionId) !== undefined;
    this.#line?.send([0, connectionId, { kind: "probed", isOpen }] satisfies HostNote);
  }

  #welcome(byConnection: ReadonlyMap<number, Given>): void {
    this.#endOutage();
    this.#isWelcomed = true;
    for (const pending of this.#pending.values()) {
      pending.wasSent = true;
      this.#line?.send(pending.note);
    }
    const unknown: number[] = [];
    for (const [connectionId, holder] of this.#byConnection) {
      const given = byConnection.get(connectionId);
      if (given === undefined) unknown.push(connectionId);
      else holder.given(given);
    }
    if (unknown.length > 0) void this.#abandon(unknown);
  }
}

const noAnswer = (): QuireError =>
  new QuireError(
    "DEADLINE",
    `the coordinator of the session has not answered within ${mqttLimits.requestMs} ms; ` +
      '"quire cluster status" shows what is missing',
  );
