import assert from "node:assert/strict";
import type { ClassicEffect } from "../../../../../src/protocols/kafka/state/groups/classic/classic-effects.ts";
import { ClassicGroup } from "../../../../../src/protocols/kafka/state/groups/classic/classic-group.ts";
import type {
  JoinAnswer,
  Joined,
  JoinRequest,
  SavedGroup,
  SyncAnswer,
} from "../../../../../src/protocols/kafka/state/groups/classic/classic-port.ts";
import type { Refusal } from "../../../../../src/protocols/kafka/state/groups/kafka-groups-port.ts";

export const SESSION_MS = 10_000;
export const REBALANCE_MS = 30_000;

export const protocols = (...names: string[]): JoinRequest["protocols"] =>
  names.map((name) => ({ name, metadata: `of ${name}` }));

export const joinRequest = (change: Partial<JoinRequest> = {}): JoinRequest => ({
  memberId: "",
  instanceId: null,
  clientId: "client",
  clientHost: "host",
  sessionTimeoutMs: SESSION_MS,
  rebalanceTimeoutMs: REBALANCE_MS,
  protocolType: "consumer",
  protocols: protocols("range"),
  takesIdFirst: false,
  canSkipAssignment: true,
  ...change,
});

/** A request, whose answer is filled in when it comes. */
export interface Asked<Answer> {
  answer?: Answer;
}

export const refusalOf = ({ answer }: Asked<object>): string | undefined => (answer as Refusal | undefined)?.refusal;

export function joined({ answer }: Asked<JoinAnswer>): Joined {
  assert.ok(answer !== undefined && !("refusal" in answer), `the member has joined: ${JSON.stringify(answer)}`);
  return answer;
}

/** Runs a `ClassicGroup` with a time and a store that the test moves. */
export class GroupDriver {
  readonly group: ClassicGroup;
  readonly waiting = new Map<number, Asked<JoinAnswer | SyncAnswer>>();
  readonly saves: (ClassicEffect & { kind: "save" })[] = [];
  stored: SavedGroup | undefined;
  nowMs = 0;
  #tickets = 0;

  constructor({ initialDelayMs = 0, saved }: { initialDelayMs?: number; saved?: SavedGroup | undefined } = {}) {
    this.group = new ClassicGroup({ initialDelayMs, saved, nowMs: 0 });
    this.stored = saved;
  }

  /** Lets a member join without an id, and gives it the id `newMemberId`. */
  enter(newMemberId: string, change: Partial<JoinRequest> = {}): Asked<JoinAnswer> {
    return this.#ask((ticket) => this.group.join(joinRequest(change), { ticket, newMemberId }, this.nowMs));
  }

  rejoin(memberId: string, change: Partial<JoinRequest> = {}): Asked<JoinAnswer> {
    return this.enter("", { memberId, ...change });
  }

  sync(
    memberId: string,
    assignments: Record<string, string> = {},
    generation = this.group.generation,
  ): Asked<SyncAnswer> {
    const request = {
      memberId,
      instanceId: null,
      generation,
      protocolType: null,
      protocol: null,
      assignments: new Map(Object.entries(assignments)),
    };
    return this.#ask((ticket) => this.group.sync(request, ticket, this.nowMs));
  }

  heartbeat(
    memberId: string,
    { generation = this.group.generation, instanceId = null as string | null } = {},
  ): string | undefined {
    return this.group.heartbeat({ memberId, instanceId, generation }, this.nowMs)?.refusal;
  }

  leave(memberId: string, instanceId: string | null = null): string | undefined {
    const [outcome] = this.group.leave([{ memberId, instanceId }], this.nowMs);
    this.#act();
    return outcome?.refusal;
  }

  /** Ends the oldest write. */
  store(refusal?: Refusal): void {
    const save = this.saves.shift();
    if (save === undefined) return;
    if (refusal === undefined) this.stored = save.group;
    this.group.saved(save.cause, refusal, this.nowMs);
    this.#act();
  }

  /** Ticks only at the times that the group asks for. The members in `beating` send a heartbeat every second. */
  wait(ms: number, beating: readonly string[] = []): void {
    for (const untilMs = this.nowMs + ms; this.nowMs < untilMs;) {
      this.nowMs = Math.min(untilMs, this.nowMs + 1_000, Math.max(this.nowMs + 1, this.group.nextDueMs()));
      for (const memberId of beating) this.heartbeat(memberId);
      if (this.group.nextDueMs() <= this.nowMs) this.group.tick(this.nowMs);
      this.#act();
    }
  }

  get memberIds(): string[] {
    return this.group.roster.all().map(({ profile }) => profile.memberId);
  }

  #ask<Answer extends JoinAnswer | SyncAnswer>(send: (ticket: number) => void): Asked<Answer> {
    const asked: Asked<Answer> = {};
    this.waiting.set(++this.#tickets, asked);
    send(this.#tickets);
    this.#act();
    return asked;
  }

  #act(): void {
    for (const effect of this.group.takeEffects()) {
      if (effect.kind === "save") this.saves.push(effect);
      else if (effect.kind !== "rebalance") {
        (this.waiting.get(effect.ticket) ?? assert.fail("a request is answered twice")).answer = effect.answer;
        this.waiting.delete(effect.ticket);
      }
    }
  }
}
