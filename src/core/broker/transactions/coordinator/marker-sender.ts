import { QuireError } from "../../../../base/errors.ts";
import { replicaSetId } from "../../../../base/ids.ts";
import type { Timer } from "../../../../base/ports.ts";
import type { TransactionId } from "../../../../base/transaction-id.ts";
import type { TransactionServices } from "../transaction-services.ts";
import type { TransactionRequest } from "../transactions-port.ts";
import type { Committing } from "./coordinator-state.ts";

export interface Delivery {
  /** Whether the markers must still be repeated. */
  isWanted(): boolean;
  /** Called once, when every participant has its marker or is deleted. */
  done(): void;
}

interface Marker extends TransactionId {
  readonly participant: number;
  readonly commit: boolean;
  readonly isAwaited?: boolean | undefined;
  /** Undefined if the marker is sent only once. A participant that misses it asks for the outcome. */
  readonly delivery: (Delivery & { missing: number }) | undefined;
}

const RETRY_MS = 100;

/** Sends the markers of all coordinators on this broker. Those of one turn of the event loop travel together. */
export class MarkerSender {
  readonly #services: TransactionServices;
  readonly #unsent: Marker[] = [];
  readonly #failed: Marker[] = [];
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(services: TransactionServices) {
    this.#services = services;
  }

  /** Repeats the markers of a decided transaction until all participants have them. */
  deliver(
    { producerId, epoch, participants }: Committing,
    { commit, isAwaited }: Pick<Marker, "commit" | "isAwaited">,
    given: Delivery,
  ): void {
    const delivery = { ...given, missing: participants.length };
    if (participants.length === 0) delivery.done();
    for (const participant of participants) this.#add({ producerId, epoch, participant, commit, isAwaited, delivery });
  }

  abort({ producerId, epoch }: TransactionId, participants: readonly number[]): void {
    for (const participant of participants)
      this.#add({ producerId, epoch, participant, commit: false, delivery: undefined });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #add(marker: Marker): void {
    if (this.#unsent.push(marker) === 1) this.#services.clock.soon(() => this.#send(this.#unsent.splice(0)));
  }

  #send(markers: readonly Marker[]): void {
    if (this.#isClosed) return;
    const { view, isDeleted, askLeaders } = this.#services;
    const sent: Marker[] = [];
    const requests: TransactionRequest<"marker">[] = [];
    for (const marker of markers) {
      const { producerId, epoch, participant, commit, isAwaited } = marker;
      const id = replicaSetId(participant);
      const found = view.seekLeader(id) && view.partitionOf(id);
      if (found === undefined) this.#settle(marker, isDeleted(id));
      else {
        sent.push(marker);
        const at = { topic: found.topic.name, partition: found.partition.partition };
        requests.push({ kind: "marker", ...at, producerId, epoch, participant, commit, isAwaited });
      }
    }
    askLeaders(requests).forEach(
      (answer, at) => void answer.then((outcome) => this.#settle(sent[at] as Marker, !(outcome instanceof QuireError))),
    );
  }

  #settle(marker: Marker, isDelivered: boolean): void {
    const { delivery } = marker;
    if (delivery === undefined || this.#isClosed || !delivery.isWanted()) return;
    if (isDelivered) return void (--delivery.missing === 0 && delivery.done());
    this.#failed.push(marker);
    this.#timer ??= this.#services.clock.after(RETRY_MS, () => {
      this.#timer = undefined;
      this.#send(this.#failed.splice(0));
    });
  }
}
