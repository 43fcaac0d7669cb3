import type * as grpc from "@grpc/grpc-js";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { resultBytesOf, takeMessage } from "../../base/queues/job-results.ts";
import { openBidi } from "../../wire/call.ts";
import type { WorkOpenMessage, WorkResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { SettlementMessage, WorkRequest } from "../../wire/messages/work-messages.ts";
import { queueService } from "../../wire/services.ts";
import { fromGrpcError } from "../../wire/status.ts";
import type { Connections } from "../connection/connections.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { BlockWatch, type Freshness } from "./block-watch.ts";
import type { Congestion } from "./congestion.ts";
import type { LeaseSource } from "./held-lease.ts";

export interface WorkLinkParts {
  readonly connections: Connections;
  readonly ports: ClientPorts;
  readonly open: WorkOpenMessage;
  readonly onOpen: (link: WorkLink) => void;
  readonly onResponse: (link: WorkLink, response: WorkResponse) => void;
  readonly onClosed: (link: WorkLink, error: QuireError) => void;
}

const PING_MS_MAX = 2_000;
/** The limits of one message. */
const SETTLEMENTS_MAX = 500;
const OFFSETS_MAX = 50_000;

/** One Work stream to one broker. It is not opened again after it has ended. */
export class WorkLink implements LeaseSource {
  readonly nodeId: number;
  readonly address: string;
  readonly congestion: Congestion;
  /** The number of jobs that have arrived. */
  received = 0;
  /** The highest priority that waits for credit on the broker, or -1. */
  waitingPriority = -1;
  /** The time at which the last jobs have arrived. */
  servedMs = 0;
  readonly #parts: WorkLinkParts;
  readonly #blocks = new BlockWatch();
  #call: grpc.ClientDuplexStream<Init<WorkRequest>, WorkResponse> | undefined;
  #creditTotal = 0;
  #sentCreditTotal = 0;
  #settlements: Init<SettlementMessage>[] = [];
  /** The time at which the last answered ping was sent, and at which the last ping was sent. */
  #confirmedMs = Number.NEGATIVE_INFINITY;
  #pingMs = Number.NEGATIVE_INFINITY;
  /** The time for which a ping has been unanswered while the event loop was running. */
  #silentMs = 0;
  #isClosed = false;

  constructor(nodeId: number, address: string, congestion: Congestion, parts: WorkLinkParts) {
    this.nodeId = nodeId;
    this.address = address;
    this.congestion = congestion;
    this.#parts = parts;
    parts.connections.ready(address, "read").then(
      (client) => this.#isClosed || this.#begin(openBidi(client, queueService.Work)),
      (thrown: unknown) => this.close(toQuireError(thrown)),
    );
  }

  get isOpen(): boolean {
    return this.#call !== undefined;
  }

  /** Whether the broker has accepted the worker. */
  get hasAnswered(): boolean {
    return this.#confirmedMs > Number.NEGATIVE_INFINITY;
  }

  /** The number of further jobs that the broker may send. */
  get credit(): number {
    return Math.max(0, this.#creditTotal - this.received);
  }

  set credit(jobs: number) {
    this.#creditTotal = this.received + jobs;
  }

  isConfirmed(nowMs: number): boolean {
    return !this.#isClosed && nowMs < this.#confirmedMs + this.#parts.open.leaseMs;
  }

  freshness(receivedMs: number, nowMs: number): Freshness {
    this.#blocks.awake(nowMs, this.#confirmedMs);
    return this.#blocks.freshness(receivedMs, this.#confirmedMs);
  }

  earliestSentMs(receivedMs: number): number {
    return this.#confirmedMs < this.#blocks.endMs ? this.#confirmedMs : receivedMs;
  }

  settle(settlement: Init<SettlementMessage>): void {
    this.#settlements.push(settlement);
  }

  /** Sends the settlements, the credit if it has changed, and a ping if one is due. */
  flush(nowMs: number, open?: WorkOpenMessage): void {
    this.#blocks.awake(nowMs, this.#confirmedMs);
    const isPingDue =
      this.#pingMs < this.#blocks.endMs || nowMs - this.#pingMs >= Math.min(this.#parts.open.leaseMs / 3, PING_MS_MAX);
    if (
      this.#call === undefined ||
      !(isPingDue || this.#settlements.length > 0 || this.#creditTotal !== this.#sentCreditTotal)
    )
      return;
    if (isPingDue) this.#pingMs = Math.floor(nowMs);
    this.#sentCreditTotal = this.#creditTotal;
    // 0 would mean that there is no ping.
    this.#call.write({
      open,
      creditTotal: this.#creditTotal,
      settlements: this.#nextSettlements(),
      ping: isPingDue ? this.#pingMs + 1 : 0,
    });
    while (this.#settlements.length > 0) this.#call.write({ settlements: this.#nextSettlements() });
  }

  /**
   * Ends the stream if the broker has not answered for too long. `elapsedMs` does not include times in which the event
   * loop was blocked.
   */
  checkSilence(nowMs: number, elapsedMs: number): void {
    this.#silentMs = this.#call === undefined || this.#confirmedMs >= this.#pingMs ? 0 : this.#silentMs + elapsedMs;
    if (
      this.#silentMs <= Math.min(this.congestion.silenceMsMax(nowMs), Math.max(this.#parts.open.leaseMs, PING_MS_MAX))
    )
      return;
    if (this.hasAnswered) this.congestion.failed(nowMs);
    this.close(
      new QuireError(
        "BROKER_UNREACHABLE",
        `broker at ${this.address} sent nothing for ${Math.round(this.#silentMs)} ms`,
      ),
    );
  }

  /**
   * Tells the broker that the worker has left. The broker then returns jobs that were still on their way, and ends the
   * stream.
   */
  leave(): void {
    if (this.#call === undefined) this.close(new QuireError("CANCELLED", "the worker has closed"));
    this.#call?.write({ leave: true });
    this.#call?.end();
    this.#pingMs = Number.POSITIVE_INFINITY;
  }

  close(error: QuireError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#call?.cancel();
    this.#call = undefined;
    this.#parts.onClosed(this, error);
  }

  #nextSettlements(): Init<SettlementMessage>[] {
    let count = 0;
    for (
      let offsets = 0;
      count < Math.min(this.#settlements.length, SETTLEMENTS_MAX) && offsets < OFFSETS_MAX;
      count++
    ) {
      offsets += this.#settlements[count]?.offsets?.length ?? 0;
    }
    return takeMessage(this.#settlements, count, resultBytesOf);
  }

  #count(jobs: number, nowMs: number): void {
    this.received += jobs;
    this.servedMs = nowMs;
    if (this.isConfirmed(nowMs)) this.congestion.arrived(jobs, this.waitingPriority >= 0, nowMs);
    else this.congestion.failed(nowMs);
  }

  #begin(call: grpc.ClientDuplexStream<Init<WorkRequest>, WorkResponse>): void {
    const { ports, open, onOpen, onResponse } = this.#parts;
    this.#call = call;
    call.on("data", (response: WorkResponse) => {
      if (this.#isClosed) return;
      this.#silentMs = 0;
      this.#blocks.awake(ports.clock.monotonicMs(), this.#confirmedMs);
      if (response.pong !== 0) this.#confirmedMs = response.pong - 1;
      this.waitingPriority = response.waitingPriority ?? -1;
      for (const { offsets } of response.leases) this.#count(offsets.length, ports.clock.monotonicMs());
      onResponse(this, response);
    });
    call.on("error", (error: grpc.ServiceError) => this.close(fromGrpcError(error)));
    call.on("end", () =>
      this.close(new QuireError("SHUTTING_DOWN", `broker at ${this.address} ended the work stream`)),
    );
    this.flush(ports.clock.monotonicMs(), open);
    onOpen(this);
  }
}
