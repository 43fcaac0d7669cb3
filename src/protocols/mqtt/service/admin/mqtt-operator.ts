import { QuireError } from "../../../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../../../base/ids.ts";
import { shortened, shown } from "../../../../base/shown.ts";
import { MQTT_TOPIC } from "../../../../base/topics/coordinator-topic.ts";
import { checkReady } from "../../../../server/routing/topics.ts";
import type {
  MqttClient,
  MqttGaps,
  MqttSharedGroup,
  MqttSharedGroupDetail,
  MqttSummary,
} from "../../model/descriptions.ts";
import type { StoredMessage } from "../../model/message.ts";
import { messageOfRecord } from "../../model/message-record.ts";
import { brokerOfHost } from "../coordinator/hosts.ts";
import { coordinatorOf } from "../coordinator-notes.ts";
import type { LineCalls } from "../line-calls.ts";
import type { MqttParts } from "../mqtt-parts.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import type { RetainedUsage } from "../retained/retained-calls.ts";
import { expected } from "../retrying.ts";
import { totalsOf } from "./census.ts";
import { type HostedDetail, type ListQuery, LocalState, type StoredDetail } from "./local-state.ts";
import { mergePages, type Page } from "./pages.ts";

interface ClientDetail extends HostedDetail {
  readonly will: StoredMessage | undefined;
  readonly willDelayMs: number;
  readonly queued: number | undefined;
  readonly connectionLost: number | undefined;
}

/** Long enough for an election, and shorter than the deadlines of clients, which then get the rest of the answer. */
const ANSWER_MS = 4_000;

const defineCalls = (calls: LineCalls, local: LocalState) => ({
  storedTotals: calls.define("admin-totals", (id, _: null) => local.storedTotals(id), ANSWER_MS),
  storedClients: calls.define("admin-clients", local.storedClients.bind(local), ANSWER_MS),
  storedClient: calls.define("admin-client", local.storedClient.bind(local), ANSWER_MS),
  groups: calls.define("admin-groups", local.groups.bind(local), ANSWER_MS),
  group: calls.define("admin-group", local.group.bind(local), ANSWER_MS),
  delete: calls.define("admin-delete", local.delete.bind(local)),
  hostedTotals: calls.defineForBrokers("admin-hosted-totals", (_: null) => local.hostedTotals(), ANSWER_MS),
  hostedClients: calls.defineForBrokers("admin-hosted-clients", local.hostedClients.bind(local), ANSWER_MS),
  hostedClient: calls.defineForBrokers("admin-hosted-client", local.hostedClient.bind(local), ANSWER_MS),
});

/** A hash spreads the keys, so three times a coordinator's average share nearly always fills the page. */
const shareOf = (query: ListQuery): ListQuery => ({
  ...query,
  countMax: Math.min(query.countMax, 16 + Math.ceil(query.countMax / 8)),
});

const unanswered = (thrown: unknown): undefined => void expected(thrown);

/**
 * Answers operators for the whole cluster. Coordinators describe the stored sessions, and hosts the others. No method
 * creates anything.
 */
export class MqttOperator {
  readonly local: LocalState;
  readonly #routing: MqttRouting<MqttParts>;
  readonly #ask: ReturnType<typeof defineCalls>;

  constructor(routing: MqttRouting<MqttParts>, calls: LineCalls) {
    this.#routing = routing;
    this.local = new LocalState(routing);
    this.#ask = defineCalls(calls, this.local);
  }

  async summary(): Promise<MqttSummary> {
    await this.#isInUse();
    const [stored, hosted, retained] = await Promise.all([
      this.#ofCoordinators((id) => this.#ask.storedTotals(id, null)),
      this.#ofBrokers((nodeId) => this.#ask.hostedTotals(nodeId, null)),
      this.#retainedUsage(),
    ]);
    const dropped = new Map<string, number>();
    for (const [reason, count] of hosted.answers.flatMap((each) => each.dropped))
      dropped.set(reason, (dropped.get(reason) ?? 0) + count);
    return {
      ...totalsOf([...stored.answers, ...hosted.answers]),
      retained: retained?.count,
      retainedBytes: retained?.bytes,
      dropped: Array.from(dropped, ([reason, count]) => ({ reason, count })).sort((a, b) => b.count - a.count),
      unavailableCoordinators: stored.missing,
      unreportedBrokers: hosted.missing,
    };
  }

  async clients(query: ListQuery): Promise<Page<MqttClient> & MqttGaps> {
    await this.#isInUse();
    const [stored, hosted] = await Promise.all([
      this.#ofCoordinators((id) => this.#ask.storedClients(id, shareOf(query))),
      this.#ofBrokers((nodeId) => this.#ask.hostedClients(nodeId, query)),
    ]);
    const page = mergePages([...stored.answers, ...hosted.answers], query.countMax);
    return { ...page, unavailableCoordinators: stored.missing, unreportedBrokers: hosted.missing };
  }

  /** @throws QuireError SESSION_NOT_FOUND, or why the coordinator is unavailable */
  async client(clientId: string): Promise<ClientDetail> {
    const stored = await this.#find(clientId);
    const { seat: connectionId, will } = stored;
    const partition = coordinatorOf(this.#routing.view, clientId);
    const hosted =
      connectionId &&
      (await this.#ask.hostedClient(brokerOfHost(connectionId.host), { ...connectionId, partition }).catch(unanswered));
    const { client, filters } = stored.isStored ? stored : (hosted ?? stored);
    const record = will && this.#routing.mqttBroker.records.decode(Buffer.from(will.record, "base64"));
    return {
      client,
      filters,
      will: record && messageOfRecord({ ...record, timestampMs: client.sinceMs }, 0),
      willDelayMs: will?.delayMs ?? 0,
      queued: hosted?.client.backlog,
      connectionLost: hosted?.client.lost,
    };
  }

  /** @throws QuireError like `client`; WRITE_OUTCOME_UNKNOWN */
  async deleteSession(clientId: string): Promise<void> {
    const { serial } = await this.#find(clientId);
    await this.#ask
      .delete(coordinatorOf(this.#routing.view, clientId), { clientId, serial })
      .catch((cause: unknown) => {
        throw new QuireError(
          "WRITE_OUTCOME_UNKNOWN",
          `the session may or may not be deleted: ${expected(cause).message}`,
          { cause },
        );
      });
  }

  async groups(query: ListQuery): Promise<Page<MqttSharedGroup> & MqttGaps> {
    await this.#isInUse();
    const { answers, missing } = await this.#ofCoordinators((id) => this.#ask.groups(id, shareOf(query)));
    return { ...mergePages(answers, query.countMax), unavailableCoordinators: missing };
  }

  /** @throws QuireError GROUP_NOT_FOUND, or why the coordinator is unavailable */
  async group(filter: string): Promise<MqttSharedGroupDetail> {
    const group = (await this.#isInUse()) && (await this.#ask.group(coordinatorOf(this.#routing.view, filter), filter));
    if (group) return group;
    const message =
      `no session shares the subscription ${shown(filter)}; ` +
      '"quire mqtt groups" lists them in the form $share/GROUP/FILTER';
    throw new QuireError("GROUP_NOT_FOUND", message, { details: { group: shortened(filter) } });
  }

  async #find(clientId: string): Promise<StoredDetail> {
    const found =
      (await this.#isInUse()) && (await this.#ask.storedClient(coordinatorOf(this.#routing.view, clientId), clientId));
    if (found) return found;
    const message = `no MQTT session has the client id ${shown(clientId)}; "quire mqtt clients" lists them`;
    throw new QuireError("SESSION_NOT_FOUND", message, { details: { clientId: shortened(clientId) } });
  }

  /** Catches up if this broker knows no coordinators, which another one may just have created. */
  async #isInUse(): Promise<boolean> {
    const { view, mqtt } = this.#routing;
    checkReady(view);
    if (view.topic(MQTT_TOPIC) === undefined) await mqtt.mappings.catchUp();
    return view.topic(MQTT_TOPIC) !== undefined;
  }

  #ofCoordinators<Answer>(ask: (id: ReplicaSetId) => Promise<Answer>): Promise<Gathered<Answer>> {
    return gather(
      this.#routing.view
        .topic(MQTT_TOPIC)
        ?.assignments.map(({ partition, replicaSetId }) => [partition, ask(replicaSetId)] as const) ?? [],
    );
  }

  #ofBrokers<Answer>(ask: (nodeId: NodeId) => Promise<Answer>): Promise<Gathered<Answer>> {
    const { view, mqtt } = this.#routing;
    const isUnused = view.topic(MQTT_TOPIC) === undefined && mqtt.mappings.sources().length === 0;
    return gather(isUnused ? [] : view.brokers().map(({ nodeId }) => [nodeId, ask(nodeId)] as const));
  }

  async #retainedUsage(): Promise<RetainedUsage | undefined> {
    const { clock, mqtt } = this.#routing;
    if (mqtt.mappings.sources().length === 0) return { count: 0, bytes: 0 };
    return await new Promise((resolve, reject) => {
      const timer = clock.after(ANSWER_MS, () => resolve(undefined));
      const usage = mqtt.retained.usage().catch(unanswered);
      usage.finally(() => timer.cancel()).then(resolve, reject);
    });
  }
}

interface Gathered<Answer> {
  readonly answers: Answer[];
  readonly missing: number[];
}

async function gather<Answer>(
  asked: readonly (readonly [id: number, answer: Promise<Answer>])[],
): Promise<Gathered<Answer>> {
  const all = await Promise.all(asked.map(([, answer]) => answer.catch(unanswered)));
  return {
    answers: all.filter((answer) => answer !== undefined),
    missing: asked.flatMap(([id], at) => (all[at] === undefined ? id : [])),
  };
}
