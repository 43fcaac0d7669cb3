import { unreachable } from "../../../../base/assert.ts";
import { Backlogs } from "./backlogs.ts";
import { Restores } from "./backup/restores.ts";
import { Deliveries } from "./deliveries.ts";
import { Ledger } from "./ledger.ts";
import { PublishOutbox } from "./publish-outbox.ts";
import { SessionTable } from "./session-table.ts";
import { type Member, SharedGroup, SharedGroups } from "./shared-groups.ts";
import { type HostStep, type LeaderStep, messagesOf, type Refusal, type Step, type StepOf } from "./steps.ts";
import type { StoredSession } from "./stored-session.ts";

/** The parts of a coordinator's state, and the part that applies each step. */
export class Tables {
  readonly ledger = new Ledger();
  readonly backlogs = new Backlogs(this.ledger);
  readonly outbox = new PublishOutbox(this.ledger);
  readonly deliveries = new Deliveries(this.ledger, this.backlogs);
  readonly sessions = new SessionTable(this.ledger, this.deliveries, this.outbox);
  readonly groups = new SharedGroups(this.ledger, this.backlogs);
  readonly restores: Restores = new Restores(this, () => new Tables());
  /**
   * The outbox entry for each message that the present log entry has received. A repeated or refused one has none.
   * No snapshot needs this list, because none divides an entry.
   */
  #received: (number | undefined)[] = [];

  apply(step: Step): Refusal | undefined {
    const { ledger } = this;
    ledger.isCrowded = ledger.counts.flights >= ledger.limits.flights;
    const refusal = "seat" in step ? this.#applyOfHost(step) : this.#applyOfLeader(step);
    this.backlogs.tidy();
    return refusal;
  }

  #applyOfHost(step: HostStep): Refusal | undefined {
    const { sessions, deliveries, groups } = this;
    if (step.kind === "connect") return sessions.connect(step);
    if (step.kind === "join") return groups.join(step);
    if (step.kind === "receive") return this.#receive(step);
    const isOfMember = step.kind === "claim" || step.kind === "settle" || step.kind === "leave";
    const holder = (isOfMember ? groups : sessions).byConnection.get(step);
    if (holder === undefined) return "no seat";
    const session = holder as StoredSession;
    const member = holder as Member;
    switch (step.kind) {
      case "disconnect":
        if (step.willNotBeforeMs !== undefined) sessions.dateWill(session, step.willNotBeforeMs);
        return void sessions.disconnect(session, step.sendsWill, step.expiryMs);
      case "release":
        for (const packetId of step.more ?? []) sessions.release(session, packetId);
        return sessions.release(session, step.packetId);
      case "subscribe":
        return void deliveries.subscribe(session, step);
      case "unsubscribe":
        return void deliveries.unsubscribe(session, step.filters, "session_ended");
      case "page":
        return deliveries.page(session, step);
      case "adopt":
        return deliveries.adopt(session, step);
      case "acknowledge":
        return void deliveries.acknowledge(session, step);
      case "claim":
        return void groups.claim(member, step.loans);
      case "settle":
        return void groups.settle(member, step.loans);
      case "leave":
        return void groups.leave(member, step.stays);
      default:
        return unreachable(step);
    }
  }

  #applyOfLeader(step: LeaderStep): Refusal | undefined {
    const { ledger, backlogs, sessions, deliveries, groups } = this;
    switch (step.kind) {
      case "time":
        ledger.time = step;
        this.#received = [];
        return void this.restores.expire();
      case "confirm":
        return undefined;
      case "match":
        for (const subscriber of backlogs.match(step)) {
          if (subscriber instanceof SharedGroup) groups.dispatch(subscriber);
          else deliveries.fill(subscriber as StoredSession);
        }
        return undefined;
      case "fences":
        return void backlogs.fences.set(step.source, step.fences);
      case "trim":
        return void backlogs.trim(step);
      case "expire":
        for (const clientId of step.clientIds) sessions.expire(clientId);
        return undefined;
      case "abandon":
        sessions.abandon(step.host);
        return void groups.abandon(step.host);
      case "replace":
        return void sessions.replaceWills(step.newcomer);
      case "delete":
        return sessions.delete(step.clientId);
      case "expel":
        return void groups.expel(step);
      case "stage":
        return this.restores.stage(step);
      case "draft":
        return void this.restores.draft(step);
      case "restore":
        return this.restores.restore(step);
      case "ship":
        return void this.#ship(step);
      case "shipped":
        return void sessions.endBatch(step);
      default:
        return unreachable(step);
    }
  }

  #receive(step: StepOf<"receive">): Refusal | undefined {
    const { sessions, ledger } = this;
    const session = sessions.byConnection.get(step);
    let refusal: Refusal | undefined;
    for (const message of messagesOf(step)) {
      const { serial } = ledger.counts;
      refusal ??= session === undefined ? "no seat" : sessions.receive(session, message);
      this.#received.push(ledger.counts.serial > serial ? ledger.counts.serial : undefined);
    }
    return refusal;
  }

  #ship(step: StepOf<"ship">): void {
    if (step.receives === undefined) return this.outbox.beginBatch(step);
    const added = step.receives.map((at) => this.#received[at]).filter((serial) => serial !== undefined);
    const parcels = [...step.parcels, ...added];
    if (parcels.length > 0) this.outbox.beginBatch({ ...step, parcels });
  }
}
