import type { LogIndex } from "../../base/ids.ts";
import type { RequestId } from "../consensus/types.ts";
import type { Committed, Placed } from "./replica-ports.ts";

/** A proposal that is not in the log yet. */
export interface ProposalRequest {
  readonly done: (outcome: Committed | Error) => void;
  readonly placed: ((at: Placed) => void) | undefined;
  readonly onDisk: ((at: Placed) => void) | undefined;
}

interface Read {
  readonly resolve: (index: LogIndex) => void;
  readonly reject: (error: Error) => void;
}

interface Transfer {
  readonly ended: (done: boolean) => void;
}

type Request = ProposalRequest | Read | Transfer;

/**
 * The requests of a replica that have no answer yet. A proposal whose entry is in the log waits in `WaitingProposals`
 * instead.
 */
export class PendingRequests {
  /**
   * The newest request. The core answers nearly every request before the next one arrives, so `#older` is rarely
   * needed.
   */
  #newest: { readonly id: RequestId; readonly request: Request } | undefined;
  /**
   * The older requests. The map is created when it is needed, because most of a broker's thousands of replicas get no
   * requests at all.
   */
  #older: Map<RequestId, Request> | undefined;
  /** Confirmed reads whose read point is not applied yet, in the order of their read points. */
  readonly #unapplied: { index: LogIndex; read: Read }[] = [];
  #lastId: RequestId = 0;

  addProposal(request: ProposalRequest): RequestId {
    return this.#add(request);
  }

  addRead(read: Read): RequestId {
    return this.#add(read);
  }

  addTransfer(ended: (done: boolean) => void): RequestId {
    return this.#add({ ended });
  }

  takeProposal(id: RequestId): ProposalRequest | undefined {
    const request = this.#take(id);
    return request !== undefined && "done" in request ? request : undefined;
  }

  readConfirmed(id: RequestId, index: LogIndex, applied: LogIndex): void {
    const read = this.#take(id);
    if (read === undefined || !("resolve" in read)) return;
    if (index <= applied) read.resolve(index);
    else this.#unapplied.push({ index, read });
  }

  readFailed(id: RequestId, why: Error): void {
    const read = this.#take(id);
    if (read !== undefined && "reject" in read) read.reject(why);
  }

  applied(index: LogIndex): void {
    for (let next = this.#unapplied[0]; next !== undefined && next.index <= index; next = this.#unapplied[0]) {
      this.#unapplied.shift();
      next.read.resolve(next.index);
    }
  }

  transferEnded(id: RequestId, done: boolean): void {
    const transfer = this.#take(id);
    if (transfer !== undefined && "ended" in transfer) transfer.ended(done);
  }

  /** Fails all requests, because the replica stops. No proposal among them was appended. */
  failAll(why: Error): void {
    const newest = this.#newest === undefined ? [] : [this.#newest.request];
    const requests = [...(this.#older?.values() ?? []), ...newest, ...this.#unapplied.map(({ read }) => read)];
    this.#older = undefined;
    this.#newest = undefined;
    this.#unapplied.length = 0;
    for (const request of requests) {
      if ("done" in request) request.done(why);
      else if ("reject" in request) request.reject(why);
      else request.ended(false);
    }
  }

  #add(request: Request): RequestId {
    this.#lastId += 1;
    if (this.#newest !== undefined) {
      this.#older ??= new Map();
      this.#older.set(this.#newest.id, this.#newest.request);
    }
    this.#newest = { id: this.#lastId, request };
    return this.#lastId;
  }

  #take(id: RequestId): Request | undefined {
    if (this.#newest?.id === id) {
      const { request } = this.#newest;
      this.#newest = undefined;
      return request;
    }
    const request = this.#older?.get(id);
    this.#older?.delete(id);
    return request;
  }
}
