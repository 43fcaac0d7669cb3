import { type CallContext, countdown, ownCall } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { metadataBehind, metadataNotRead } from "../../../../base/refusals.ts";
import type { TopicRequest } from "../../../../core/cluster/view.ts";
import { awaitView } from "../../../../server/routing/await-view.ts";
import { checkReady, createTopic } from "../../../../server/routing/topics.ts";
import { DEFAULT_MQTT_TOPIC, mappingLimits } from "../../model/mapping.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import type { Mappings, Source } from "../mappings-port.ts";
import { raisedRecordBytesMax } from "../message-checks.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { MappingIndex } from "./mapping-index.ts";
import { newSources } from "./new-sources.ts";

const CATCH_UP_MS_MAX = 3_000;
const PREPARE_MS_MAX = 10_000;
/** Some entries of the metadata call no watcher of the view, such as changes of groups. */
const APPLIED_CHECK_MS = 20;

/** The mappings as this broker's cluster view shows them. */
export class LocalMappings implements Mappings {
  readonly #routing: MqttRouting;
  #index: MappingIndex | undefined;
  #viewVersion = 0;
  /** Set while this broker knows no controller. */
  #aloneSinceMs: number | undefined;
  #preparing: Promise<void> | undefined;
  #catchingUp: Promise<unknown> = Promise.resolve();
  #nextCatchUp: Promise<void> | undefined;

  constructor(routing: MqttRouting) {
    const { view, clock } = routing;
    this.#routing = routing;
    view.watch(
      () =>
        (this.#aloneSinceMs = view.controller === undefined ? (this.#aloneSinceMs ?? clock.monotonicMs()) : undefined),
    );
  }

  topicOf(name: string): string {
    return this.#current().topicOf(name);
  }

  homeOf(name: string, key: Buffer): Source | undefined {
    return this.#routing.view.ready ? this.#current().homeOf(name, key) : undefined;
  }

  targetOf(name: string, key: Buffer): Source | undefined {
    return this.#isRecent() ? this.#current().homeOf(name, key) : undefined;
  }

  sources(): readonly Source[] {
    return this.#current().sources;
  }

  sourcesOf(filter: string): readonly Source[] {
    return this.#current().sourcesOf(filter);
  }

  admits(topic: string, name: string, timestampMs: number): boolean {
    return this.#current().admits(topic, name, timestampMs);
  }

  prepare(): Promise<void> {
    if (this.#isPrepared()) return Promise.resolve();
    this.#preparing ??= this.#prepare().finally(() => {
      this.#preparing = undefined;
    });
    return this.#preparing;
  }

  catchUp(): Promise<void> {
    // A request that is already in progress may miss a change that was committed after it began.
    this.#nextCatchUp ??= this.#catchingUp.then(() => {
      this.#nextCatchUp = undefined;
      const outcome = this.#catchUp();
      this.#catchingUp = Promise.allSettled([outcome]);
      return outcome;
    });
    return this.#nextCatchUp;
  }

  #current(): MappingIndex {
    const { view } = this.#routing;
    if (this.#index === undefined || (view.version !== this.#viewVersion && !this.#index.isCurrent(view)))
      this.#index = new MappingIndex(view, this.#index?.sources);
    this.#viewVersion = view.version;
    return this.#index;
  }

  #isPrepared(): boolean {
    return this.#isRecent() && mqttOf(this.#routing.view).defaultPartitions > 0;
  }

  /** After a restart or minutes without the controller, the view may show mappings that no feed admits any more. */
  #isRecent(): boolean {
    const { view, clock } = this.#routing;
    return (
      view.ready &&
      (this.#aloneSinceMs === undefined || clock.monotonicMs() - this.#aloneSinceMs < mappingLimits.aloneMs)
    );
  }

  async #prepare(): Promise<void> {
    const routing = this.#routing;
    await this.catchUp();
    if (this.#isPrepared()) return;
    const call = this.#call(PREPARE_MS_MAX);
    const added = await newSources(routing, [DEFAULT_MQTT_TOPIC], call);
    const { defaultPartitions } = await routing.mqtt.controllerCalls.change(
      { command: { kind: "start-mqtt", added } },
      call,
    );
    try {
      if (defaultPartitions === 0) await createTopic(routing, defaultTopicOf(routing), call);
    } catch (thrown) {
      if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_ALREADY_EXISTS")) throw thrown;
    }
    if (!this.#isPrepared()) await this.catchUp();
    if (!this.#isPrepared()) throw metadataBehind(routing.view.self, DEFAULT_MQTT_TOPIC);
  }

  async #catchUp(): Promise<void> {
    const { view, operationsAdmin } = this.#routing;
    checkReady(view);
    const call = this.#call(CATCH_UP_MS_MAX);
    const newest = await this.#routing.mqtt.controllerCalls.metadataIndex({}, call);
    while (operationsAdmin.appliedMetadataIndex() < newest) {
      if (call.remainingMs() === 0) throw metadataNotRead(view.self);
      await awaitView(this.#routing, APPLIED_CHECK_MS, call.signal, () => true);
    }
  }

  #call(timeoutMs: number): CallContext {
    return ownCall(countdown(this.#routing.clock, timeoutMs));
  }
}

function defaultTopicOf(routing: MqttRouting): TopicRequest {
  const recordBytesMax = raisedRecordBytesMax(routing);
  const settings = recordBytesMax === undefined ? {} : { settings: { recordBytesMax } };
  return { name: DEFAULT_MQTT_TOPIC, partitions: 1, ...settings };
}
