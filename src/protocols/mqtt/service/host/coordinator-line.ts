import { InFlightMap } from "../../../../base/algorithms/in-flight-map.js";
import { unreachable } from "../../../../base/assert.js";
import { QuireError } from "../../../../base/errors.js";
import type { ReplicaSetId } from "../../../../base/ids.js";
import { onAbort } from "../../../../base/on-abort.js";
import type { Timer } from "../../../../base/ports.js";
import { fromOutcome } from "../../../../server/routing/peer-outcome.js";
import type { Routing } from "../../../../server/routing/routing.js";
import { mqttLimits } from "../../model/mqtt-limits.js";
import type { SeatRequest } from "../../state/sessions/steps.js";
import type { Line } from "../pipes/pipe.js";
import { pauseAfter } from "../retrying.js";
import { type AnswerTo, type CoordinatorNote, type Given, type HostNote, SEATS_LINE } from "../seat-notes.js";
import { seatEnded } from "../session-refusals.js";

export interface SeatHolder {
  /** Repeats all flights or loans after a change of the coordinator. */
  given(given: Given): void;
  end(why: QuireError): void;
}

interface Pending {
  readonly note: HostNote;
  readonly done: (answer: unknown) => void;
  wasSent: boolean;
}

type Arrival = SeatRequest & { readonly kind: "connect" | "join" };

/** The seats of this host at one coordinator. Requests are repeated in their order until a leader has answered them. */
export class CoordinatorLine {
  readonly #routing: Routing;
  readonly #partition: ReplicaSetId;
  readonly #host: string;
  readonly #seats = new Map<number, SeatHolder>();
  readonly #pending = new InFlightMap<number, Pending>();
  #lastId = 0;
  #line: Line | undefined;
  #isWelcomed = false;
  #failures = 0;
  /** Runs while the line is needed and not welcomed. */
  #outage: Timer | undefined;

  constructor(routing: Routing, partition: ReplicaSetId, host: string) {
    this.#routing = routing;
    this.#partition = partition;
    this.#host = host;
  }

  /**
   * Takes a seat. `seated` is called before any later note. A request that is given up is never repeated, because it could replace the client's next
   * connection.
   *
   * @param undo gives back a seat that the coordinator may have granted
   * @throws QuireError
   */
  arrive<Request extends Arrival, Holder extends SeatHolder>(
    request: Request,
    { undo, signal, seated }: { readonly undo: SeatRequest; readonly signal: AbortSignal; seated(seat: number, answer: AnswerTo<Request>): Holder },
  ): Promise<Holder> {
    return new Promise((resolve, reject) => {
      const seat = this.#lastId + 1;
      const giveUp = (why: unknown): void => {
        const wasSent = this.#pending.get(seat)?.wasSent;
        finish();
        this.#pending.delete(seat);
        if (wasSent) this.ask(seat, undo);
        reject(why);
      };
      const finish = (): void => {
        timer.cancel();
        unlisten();
      };
      signal.throwIfAborted();
      const timer = this.#routing.clock.after(mqttLimits.requestMs, () => giveUp(noAnswer()));
      const unlisten = onAbort(signal, () => giveUp(signal.reason));
      this.ask(seat, request, (answer) => {
        finish();
        if (answer instanceof QuireError) {
          // A repeated request can fail although its first copy has taken the seat.
          if (answer.reason === "DEADLINE") this.ask(seat, undo);
          return reject(answer);
        }
        const holder = seated(seat, answer);
        this.#seats.set(seat, holder);
        resolve(holder);
      });
    });
  }

  /** `done` is called before any later note is handled. */
  ask<Request extends SeatRequest>(seat: number, request: Request, done: (answer: AnswerTo<Request> | QuireError) => void = () => {}): void {
    const note: HostNote = [++this.#lastId, seat, request];
    this.#pending.set(note[0], { note, done: done as Pending["done"], wasSent: this.#isWelcomed });
    if (this.#isWelcomed) this.#line?.send(note);
    else if (this.#outage === undefined) this.#open();
  }

  /** Like `ask`. @throws QuireError */
  request<Request extends SeatRequest>(seat: number, request: Request): Promise<AnswerTo<Request>> {
    return new Promise((resolve, reject) => this.ask(seat, request, (answer) => (answer instanceof QuireError ? reject(answer) : resolve(answer))));
  }

  get seats(): ReadonlyMap<number, SeatHolder> {
    return this.#seats;
  }

  /** Passes on no further notes about a seat. */
  forget(seat: number): void {
    this.#seats.delete(seat);
  }

  #open(): void {
    const { lines, stopped } = this.#routing.mqtt;
    if (stopped.aborted || this.#seats.size + this.#pending.size === 0) return this.#endOutage();
    this.#beginOutage();
    this.#line = lines.open(this.#partition, SEATS_LINE, this.#host, {
      receive: (note) => this.#receive(note as CoordinatorNote),
      ended: () => {
        this.#isWelcomed = false;
        this.#beginOutage();
        void pauseAfter(this.#routing, ++this.#failures, stopped).then(() => this.#open());
      },
    });
  }

  #beginOutage(): void {
    const { heartbeatMs, graceMs } = mqttLimits;
    let ticks = 0;
    this.#outage ??= this.#routing.clock.every(heartbeatMs, () => {
      if (++ticks * heartbeatMs < graceMs) return;
      const why = seatEnded("abandoned");
      for (const holder of this.#seats.values()) holder.end(why);
    });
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
        return this.#seats.get(note[1])?.given(note[2]);
      case "end":
        return this.#seats.get(note[1])?.end(seatEnded(note[2]));
      default:
        unreachable(note);
    }
  }

  #welcome(seats: ReadonlyMap<number, Given>): void {
    this.#endOutage();
    this.#isWelcomed = true;
    for (const pending of this.#pending.values()) {
      pending.wasSent = true;
      this.#line?.send(pending.note);
    }
    for (const [seat, holder] of this.#seats) {
      const given = seats.get(seat);
      if (given === undefined) holder.end(seatEnded("abandoned"));
      else holder.given(given);
    }
  }
}

const noAnswer = (): QuireError =>
  new QuireError("DEADLINE", `the coordinator of the session has not answered within ${mqttLimits.requestMs} ms; "quire cluster status" shows what is missing`);
