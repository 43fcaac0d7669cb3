import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Timer } from "../../../../base/ports.ts";
import { topicNotFound } from "../../../../base/refusals.ts";
import { runSliced, type Sliced } from "../../../../base/scheduler/sliced.ts";
import { MQTT_TOPIC } from "../../../../base/topics/coordinator-topic.ts";
import { abortable } from "../../../../base/waiting.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import { exportRows, persistentIn, persistentSessionsIn } from "../../state/sessions/backup/export-rows.ts";
import type { RestoredPartition, RestoreStep } from "../../state/sessions/backup/restore-steps.ts";
import { type RowOf, savedLimits } from "../../state/sessions/backup/saved-rows.ts";
import type { Refusal } from "../../state/sessions/steps.ts";
import type { Tables } from "../../state/sessions/tables.ts";
import type { LeaderCall, LeaderCalls } from "../leader-calls-port.ts";
import type { MqttParts } from "../mqtt-parts.ts";
import type { MqttRouting } from "../mqtt-routing.ts";

/** backup.proto describes the fields of these three types. */
interface SessionPage {
  readonly page: string;
  readonly nextPageToken: string;
  readonly sessions: number;
  readonly topicIds: readonly string[];
}

interface CoordinatorUse {
  readonly lasting: number;
  readonly origin: string;
}

interface RestoredTopic {
  readonly savedTopicId: string;
  readonly topic: string;
  readonly endOffsets: readonly number[];
}

/** The pages of one moment. */
interface Image extends Pick<SessionPage, "sessions" | "topicIds"> {
  readonly id: string;
  readonly pages: readonly string[];
}

const IMAGE_IDLE_MS = 120_000;
const SOURCES_AT_A_TIME = 16;

/**
 * Exports and restores the sessions of coordinators, which are named by their numbers. src/tools/backup/README.md has
 * the design. All methods throw `QuireError`.
 */
export class SessionBackup {
  readonly #routing: MqttRouting<MqttParts>;
  /** At most one for each coordinator. An image stays valid after this broker's term. */
  readonly #images = new Map<ReplicaSetId, { readonly image: Image; readonly timer: Timer }>();
  readonly #askPage: LeaderCall<string, SessionPage>;
  readonly #askUse: LeaderCall<null, CoordinatorUse>;
  readonly #askStep: LeaderCall<RestoreStep, number>;

  constructor(routing: MqttRouting<MqttParts>, calls: LeaderCalls) {
    this.#routing = routing;
    this.#askPage = calls.define("backup-page", (id, token) => this.#page(id, token));
    this.#askUse = calls.define("backup-use", async (id) => {
      const { tables, writer } = routing.mqtt.coordinators.at(id);
      await writer.commit({ kind: "confirm" });
      return { lasting: persistentIn(tables), origin: tables.restores.state.done?.origin ?? "" };
    });
    this.#askStep = calls.define("backup-step", (id, step) => this.#commit(id, step));
  }

  /** Empty in a cluster without coordinators. */
  async uses(): Promise<CoordinatorUse[]> {
    return await Promise.all((await this.#ids()).map((id) => this.#askUse(id, null)));
  }

  async export(coordinator: number, pageToken: string): Promise<SessionPage | undefined> {
    const id = (await this.#ids())[coordinator];
    return id === undefined ? undefined : await this.#askPage(id, pageToken);
  }

  /** `checkPage` must have accepted the page. */
  async stage(coordinator: number, origin: string, number: number, page: string): Promise<void> {
    if (number === 0) await this.#routing.mqtt.coordinators.prepare();
    await this.#step(coordinator, { kind: "stage", origin, number, page });
  }

  /** Returns the number of owed messages whose records are not restored. */
  async restore(
    coordinator: number,
    origin: string,
    { pages, hasSameMappings }: { readonly pages: number; readonly hasSameMappings: boolean },
    topics: readonly RestoredTopic[],
  ): Promise<number> {
    const { view, mqtt } = this.#routing;
    await mqtt.mappings.catchUp();
    const sources = new Map(mqtt.mappings.sources().map(({ id, firstOffset }) => [id, firstOffset]));
    const named = topics.flatMap(({ savedTopicId, topic, endOffsets }) => {
      const assignments = view.topic(topic)?.assignments.slice(0, endOffsets.length);
      if (assignments === undefined) throw topicNotFound(topic);
      return assignments.map(({ partition, replicaSetId: id }) => ({
        savedTopicId,
        partition,
        id,
        endOffset: endOffsets[partition] as number,
      }));
    });
    const partitions = await mapSome(named, SOURCES_AT_A_TIME, async (each): Promise<RestoredPartition> => {
      const { highWatermark } = await mqtt.ranges.of(each.id);
      return { ...each, endOffset: Math.min(each.endOffset, highWatermark), firstOffset: sources.get(each.id) ?? 0 };
    });
    for (const { id } of partitions) sources.delete(id);
    const others = await mapSome(
      [...sources.keys()],
      SOURCES_AT_A_TIME,
      async (id) => [id, (await mqtt.ranges.of(id)).readableOffset] as const,
    );
    const mappings = hasSameMappings && { mappingsVersion: mqttOf(view).version };
    const plan = { origin, pages, partitions, others, ...mappings };
    return await this.#step(coordinator, { kind: "restore", ...plan, usesDraft: true });
  }

  close(): void {
    for (const id of this.#images.keys()) this.#forget(id);
  }

  async #ids(): Promise<ReplicaSetId[]> {
    const { view, mqtt } = this.#routing;
    if (view.topic(MQTT_TOPIC) === undefined) await mqtt.mappings.catchUp();
    return view.topic(MQTT_TOPIC)?.assignments.map(({ replicaSetId }) => replicaSetId) ?? [];
  }

  async #step(coordinator: number, step: RestoreStep): Promise<number> {
    const id = (await this.#ids())[coordinator];
    if (id === undefined) throw errorOf("unknown");
    return await this.#askStep(id, step);
  }

  async #commit(id: ReplicaSetId, step: RestoreStep): Promise<number> {
    const { coordinators, mappings } = this.#routing.mqtt;
    // The feed must know the restored sources.
    if (step.kind === "restore") await mappings.catchUp();
    const { tables, writer } = coordinators.at(id);
    if (step.kind === "restore") {
      const { origin, pages, partitions, mappingsVersion } = step;
      do await writer.commit({ kind: "draft", origin, pages, partitions, mappingsVersion });
      while (tables.restores.isDrafting(step));
    }
    // The successor's matcher begins at the restored positions.
    const refusal = await (step.kind === "restore" ? writer.commitLast(step) : writer.commit(step));
    if (refusal !== undefined) throw errorOf(refusal);
    return tables.restores.state.done?.lost ?? 0;
  }

  async #page(id: ReplicaSetId, token: string): Promise<SessionPage> {
    const image = token === "" ? await this.#capture(id) : this.#images.get(id)?.image;
    const at = token === "" ? 0 : (image?.pages.findIndex((_, number) => token === `${image.id}/${number}`) ?? -1);
    if (image === undefined || at < 0)
      throw new QuireError(
        "PRECONDITION_FAILED",
        "an election, a long pause or another backup has ended this export of MQTT sessions; begin it again",
      );
    const { pages, sessions, topicIds } = image;
    const isLast = at + 1 >= pages.length;
    this.#forget(id);
    if (!isLast)
      this.#images.set(id, { image, timer: this.#routing.clock.after(IMAGE_IDLE_MS, () => this.#forget(id)) });
    return { page: pages[at] ?? "", nextPageToken: isLast ? "" : `${image.id}/${at + 1}`, sessions, topicIds };
  }

  /**
   * Returns when the outbox of that moment is in the topics, and therefore before the ends that the backup captures
   * next.
   */
  async #capture(id: ReplicaSetId): Promise<Image> {
    const { mqtt, random, view, scheduler } = this.#routing;
    await mqtt.mappings.catchUp();
    const { tables, writer, matcher, outboxRelay, signal } = mqtt.coordinators.at(id);
    matcher.writePositions();
    const image = await writer.whileUnchanged(async () => {
      const sources = this.#sourcesOf(tables);
      const topicIds = [...new Set(sources.map(([, , topicId]) => topicId))];
      const rows = exportRows(tables, sources, mqttOf(view).version);
      // Not in the background, because the clients of this coordinator wait.
      const pages = await runSliced(scheduler.of({}), whileActive(rows, signal));
      return { id: random.uuid(), pages, sessions: persistentSessionsIn(tables), topicIds };
    });
    await abortable(new Promise<void>((resolve) => outboxRelay.after(tables.outbox.entries.keys(), resolve)), signal);
    return image;
  }

  /** Backlogs also name partitions that are no longer mapped. */
  #sourcesOf({ backlogs: { positions }, restores }: Tables): RowOf<"source">[] {
    const { view, mqtt } = this.#routing;
    const waived = new Map(restores.state.done?.firstOffsets);
    const all = new Map(positions);
    for (const { id, firstOffset } of mqtt.mappings.sources()) {
      const known = positions.get(id) ?? firstOffset;
      all.set(id, known < 0 || waived.get(id) === firstOffset ? known : Math.max(known, firstOffset));
    }
    return [...all].flatMap(([id, position]) => {
      const found = view.partitionOf(id);
      return found === undefined
        ? []
        : [["source", id, found.topic.topicId, found.partition.partition, position] as const];
    });
  }

  #forget(id: ReplicaSetId): void {
    this.#images.get(id)?.timer.cancel();
    this.#images.delete(id);
  }
}

/** The steps of a successor could break the export. */
function* whileActive<Result>(sliced: Sliced<Result>, signal: AbortSignal): Sliced<Result> {
  for (;;) {
    signal.throwIfAborted();
    const step = sliced.next();
    if (step.done === true) return step.value;
    yield;
  }
}

function errorOf(refusal: Refusal): QuireError {
  const limit = savedLimits.stagedBytes;
  if (refusal === "full")
    return new QuireError(
      "QUOTA_EXCEEDED",
      `the MQTT sessions of a coordinator exceed the limit of ${limit} bytes; use --no-groups`,
      { details: { limit } },
    );
  const problem =
    refusal === "in use"
      ? "MQTT clients have subscribed during the restore; stop them, and"
      : "earlier pages of the MQTT sessions are missing;";
  return new QuireError("PRECONDITION_FAILED", `${problem} run the restore again`);
}
