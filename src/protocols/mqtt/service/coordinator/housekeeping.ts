import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { MQTT_TOPIC } from "../../../../base/topics/coordinator-topic.ts";
import type { Membership } from "../../state/sessions/steps.ts";
import { coordinatorOf } from "../coordinator-notes.ts";
import { newestPartitionAt } from "../feed/source-ranges.ts";
import { expected } from "../retrying.ts";
import { type Coordination, TICK_MS } from "./coordination.ts";

const EXPIRED_PER_STEP = 500;
const EXPIRED_PER_TICK = 10_000;
const MEMBERS_TICKS = 1_000 / TICK_MS;
const MEMBERS_PER_ROUND = 200;
const RETENTION_TICKS = 15_000 / TICK_MS;

/** The steps of a coordinator that time causes. A failed one is repeated at a later tick. */
export class Housekeeping {
  /** No will and no session is due before this time. */
  dueMs = 0;
  readonly #coordination: Coordination;
  readonly #lane: Lane;
  readonly #running = new Set<string>();
  #offlineMembers: Iterator<Membership> | undefined;

  constructor(coordination: Coordination) {
    this.#coordination = coordination;
    this.#lane = coordination.routing.scheduler.background("housekeeping");
  }

  tick(ticks: number): void {
    const { routing, tables } = this.#coordination;
    const { earliestMs } = routing.time.now();
    if (this.dueMs <= earliestMs) this.#run("expire", () => this.#expire(earliestMs));
    if (ticks % MEMBERS_TICKS === 0 && tables.groups.byFilter.size > 0)
      this.#run("members", () => this.#checkMembers());
    if (ticks % RETENTION_TICKS === 0) this.#run("sources", () => this.#checkSources());
  }

  #run(name: string, job: () => Promise<unknown>): void {
    if (this.#running.has(name)) return;
    this.#running.add(name);
    void job()
      .catch(expected)
      .then(() => this.#running.delete(name));
  }

  /** Scans the sessions for expired ones. A scan is cheaper than the memory of a heap with all sessions. */
  async #expire(nowMs: number): Promise<void> {
    const { tables, writer } = this.#coordination;
    const due: string[] = [];
    this.dueMs = Number.POSITIVE_INFINITY;
    await this.#lane.each(tables.sessions.byClientId.values(), ({ dueMs, clientId }) => {
      if (dueMs <= nowMs && due.length < EXPIRED_PER_TICK) due.push(clientId);
      this.dueMs = Math.min(this.dueMs, dueMs);
    });
    while (due.length > 0) await writer.commit({ kind: "expire", clientIds: due.splice(0, EXPIRED_PER_STEP) });
  }

  /**
   * Removes the members of shared groups whose sessions have ended. A session can end without its host, so groups ask
   * about their offline members.
   */
  async #checkMembers(): Promise<void> {
    const { routing, writer } = this.#coordination;
    if (routing.view.topic(MQTT_TOPIC) === undefined) return;
    const members: Membership[] = [];
    for (
      this.#offlineMembers ??= this.#listOffline();
      this.#offlineMembers !== undefined && members.length < MEMBERS_PER_ROUND;
    ) {
      const next = this.#offlineMembers.next();
      if (next.done) this.#offlineMembers = undefined;
      else members.push(next.value);
    }
    const asked = Array.from(
      Map.groupBy(members, ({ clientId }) => coordinatorOf(routing.view, clientId)),
      async ([coordinator, some]) => {
        for (const member of await routing.mqtt.coordinators.askEnded(coordinator, some))
          writer.write({ kind: "expel", ...member });
      },
    );
    await Promise.all(asked.map((each) => each.catch(expected)));
  }

  *#listOffline(): Generator<Membership> {
    for (const { filter, members } of this.#coordination.tables.groups.byFilter.values()) {
      for (const { clientId, session, epoch, seat: connectionId } of members.values())
        if (connectionId === undefined) yield { filter, clientId, session, epoch };
    }
  }

  async #checkSources(): Promise<void> {
    const { positions, fences, tracks } = this.#coordination.tables.backlogs;
    const sources = [...positions.keys(), ...fences.keys()];
    const oldest = new Map(sources.map((source) => [source, Number.POSITIVE_INFINITY]));
    await this.#lane.each(tracks, ({ source, offsets }) => {
      const known = oldest.get(source);
      if (known !== undefined) oldest.set(source, Math.min(known, offsets.offsetAt(offsets.first)));
    });
    for (const [source, offset] of oldest) this.#run(`trim ${source}`, () => this.#trim(source, offset));
  }

  /** Backlogs do not hold retention back, because offline devices must not fill the disks. */
  async #trim(source: ReplicaSetId, oldestOffset: number): Promise<void> {
    const { routing, writer } = this.#coordination;
    if ((await newestPartitionAt(routing, source)) === undefined) return writer.write({ kind: "trim", source });
    if (oldestOffset === Number.POSITIVE_INFINITY) return;
    const { logStartOffset } = await routing.mqtt.ranges.of(source);
    if (logStartOffset > oldestOffset) writer.write({ kind: "trim", source, before: logStartOffset });
  }
}
