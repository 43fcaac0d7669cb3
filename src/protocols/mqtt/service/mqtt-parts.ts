import { setMaxListeners } from "node:events";
import { brokerStops } from "../../../server/routing/peers/lines.ts";
import type { ProducerIds } from "../../../server/routing/producer-ids.ts";
import { MqttOperator } from "./admin/mqtt-operator.ts";
import { topicReaders } from "./admin/topic-readers.ts";
import { SessionBackup } from "./backup/session-backup.ts";
import { defineMqttControllerCalls, type MqttControllerCalls } from "./controller-calls.ts";
import { Coordinators } from "./coordinator/coordinators.ts";
import type { ExchangeLink } from "./crossing/exchange-link.ts";
import { DroppedMessages } from "./dropped-messages.ts";
import { MessageCache } from "./feed/message-cache.ts";
import { SourceRanges } from "./feed/source-ranges.ts";
import type { Host } from "./host/host.ts";
import { LineCalls } from "./line-calls.ts";
import { LocalMappings } from "./mappings/local-mappings.ts";
import type { Mappings } from "./mappings-port.ts";
import type { MqttRouting } from "./mqtt-routing.ts";
import { Retained } from "./retained/retained.ts";

/** The services of MQTT. Every broker has them, because any broker may lead a source or a coordinator. */
export class MqttParts {
  readonly calls: LineCalls;
  readonly controllerCalls: MqttControllerCalls;
  readonly dropped: DroppedMessages;
  readonly mappings: Mappings;
  readonly retained: Retained;
  readonly backup: SessionBackup;
  readonly ranges: SourceRanges;
  readonly cache: MessageCache;
  readonly coordinators: Coordinators;
  readonly operator: MqttOperator;
  readonly producerIds: ProducerIds;
  /** The listener sets it before it accepts a connection, so a broker without one does not load this code. */
  sessions: Host | undefined;
  exchange: ExchangeLink | undefined;
  readonly #stopping = new AbortController();

  constructor(routing: MqttRouting<MqttParts>) {
    setMaxListeners(0, this.stopped);
    this.calls = new LineCalls(routing, this.stopped);
    this.controllerCalls = defineMqttControllerCalls(routing);
    this.dropped = new DroppedMessages(routing);
    this.mappings = new LocalMappings(routing);
    this.retained = new Retained(routing, { mappings: this.mappings, calls: this.calls, dropped: this.dropped.count });
    this.backup = new SessionBackup(routing, this.calls);
    this.ranges = new SourceRanges(routing, this.calls);
    this.cache = new MessageCache(routing, () => (this.sessions?.memory.queued ?? 0) > 0);
    this.coordinators = new Coordinators(routing, this.calls);
    this.operator = new MqttOperator(routing, this.calls);
    this.producerIds = routing.ownProducerIds;
    routing.traffic.addReaders((topic) => topicReaders(this, topic));
  }

  get stopped(): AbortSignal {
    return this.#stopping.signal;
  }

  close(): void {
    this.#stopping.abort(brokerStops());
    this.retained.close();
    this.backup.close();
    this.coordinators.close();
    this.sessions?.fanOut.close();
  }
}
