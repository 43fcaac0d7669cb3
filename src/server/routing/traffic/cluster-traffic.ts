/**
 * Collects the reports of all brokers on the clients of a topic, and selects the parties that an answer names.
 *
 * If a report was cut, the brokers are asked again for the selected parties, so that their figures are whole.
 */

import { type CallContext, countdown, ownCall } from "../../../base/call-context.ts";
import type { NodeId } from "../../../base/ids.ts";
import { connectionLimits } from "../../../base/limits.ts";
import { type PartyName, partyKey, type TopicParty } from "../../../base/traffic/topic-traffic.ts";
import type { Routing } from "../routing.ts";
import type { SideReport, TrafficQuery, TrafficReport } from "./broker-traffic.ts";
import { addPart, Largest, lagOf, type PartyRow, Sums } from "./party-rows.ts";

/** Asks the brokers in several rounds. One that has not answered is left out of the later ones. */
export class TrafficReports {
  readonly unreported: NodeId[];
  readonly #routing: Pick<Routing, "view" | "clock" | "traffic">;
  readonly #context: CallContext;

  /** @param silent the brokers for which the statistics have already waited in vain */
  constructor(routing: Pick<Routing, "view" | "clock" | "traffic">, silent: readonly NodeId[], context: CallContext) {
    const { view } = routing;
    const others = view.brokers().flatMap(({ nodeId }) => (nodeId === view.self ? [] : nodeId));
    this.#routing = routing;
    this.#context = context;
    this.unreported = others.filter((nodeId) => silent.includes(nodeId));
  }

  get isComplete(): boolean {
    return this.unreported.length === 0;
  }

  async members(groups: readonly string[]): Promise<number[]> {
    const { traffic } = this.#routing;
    if (groups.length === 0) return [];
    return (await this.#ask({ groups }, (query) => traffic.members(query), traffic.askMembers)).flat();
  }

  reports(query: TrafficQuery): Promise<TrafficReport[]> {
    const { traffic } = this.#routing;
    return this.#ask(query, (own) => traffic.report(own), traffic.askReport);
  }

  async #ask<Query, Answer>(
    query: Query,
    local: (query: Query) => Promise<Answer>,
    remote: (nodeId: NodeId, query: Query, call: CallContext) => Promise<Answer>,
  ): Promise<Answer[]> {
    const { view, clock } = this.#routing;
    const timeoutMs = Math.min(connectionLimits.reportMs, this.#context.remainingMs() / 2);
    const call = ownCall(countdown(clock, timeoutMs), this.#context.signal);
    const answers = await Promise.all(
      view.brokers().map(async ({ nodeId }): Promise<Answer[]> => {
        if (nodeId === view.self) return [await local(query)];
        if (this.unreported.includes(nodeId)) return [];
        try {
          return [await remote(nodeId, query, call)];
        } catch {
          this.unreported.push(nodeId);
          return [];
        }
      }),
    );
    return answers.flat(1) as Answer[];
  }
}

export interface SideParts {
  readonly reports: readonly SideReport[];
  /** The parties that the statistics and the metadata know. */
  readonly known: readonly PartyRow[];
  /** Returns what the caller may see of a party, or undefined for nothing. */
  readonly visible: (party: PartyName) => PartyName | undefined;
}

/** The writers or the readers of a topic in the whole cluster. */
export class MergedSide {
  /** Whether a broker has left out rows, which may be parts of the listed ones. */
  readonly isCut: boolean;
  readonly #rows = new Map<string, PartyRow>();
  readonly #others: readonly PartyRow[];
  readonly #visible: SideParts["visible"];

  constructor({ reports, known, visible }: SideParts) {
    const isVisible = ({ party }: PartyRow): boolean => visible(party) !== undefined;
    for (const row of [...known, ...reports.flatMap(({ rows }) => rows)].filter(isVisible))
      addPart(this.#rows, partyKey(row.party), row);
    this.#others = reports.flatMap(({ others }) => others).filter(isVisible);
    this.#visible = visible;
    this.isCut = this.#others.length > 0;
  }

  /** Removes the rates of readers that no broker lists any more. Call it only if no part can be missing. */
  dropUnlisted(): void {
    for (const [key, { count }] of this.#rows) if (count === 0) this.#rows.delete(key);
  }

  largest(count: number): string[] {
    const largest = new Largest(count);
    for (const keyed of this.#rows) largest.offer(keyed);
    return largest.keys();
  }

  /** Returns these parties, followed by the sums of all others. A sum of one party is replaced by that party. */
  parties(keys: readonly string[], side: "writers" | "readers"): TopicParty[] {
    const named = new Set(keys);
    const unnamed = [...this.#rows].filter(([key]) => !named.has(key));
    for (const [protocol, [only, second]] of Map.groupBy(unnamed, ([, { party }]) => party.protocol)) {
      const isAlone = second === undefined && !this.#others.some(({ party }) => party.protocol === protocol);
      if (only !== undefined && only[1].party.kind !== "others" && isAlone) named.add(only[0]);
    }
    const others = new Sums(this.#others);
    for (const [key, row] of this.#rows) if (!named.has(key)) others.add(row);
    return [...[...named].flatMap((key) => this.#rows.get(key) ?? []), ...others.rows()].map((row) => {
      const party = this.#visible(row.party) ?? row.party;
      return {
        ...party,
        host: party.name === "" ? party.host : "",
        recordsPerSecond: row.rate ?? undefined,
        lagRecords: side === "readers" ? (lagOf(row) ?? undefined) : undefined,
        lagMs: row.lagMs,
        members: row.members,
        count: Math.max(1, row.count),
        isPaused: row.isPaused === true,
        isFiltered: row.isFiltered === true,
      };
    });
  }
}
