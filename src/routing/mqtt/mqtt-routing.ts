import { setMaxListeners } from "node:events";
import type { Routing } from "../routing.js";
import { DroppedMessages } from "./dropped-messages.js";
import type { LeaderCalls } from "./leader-calls-port.js";
import { LocalMappings } from "./mappings/local-mappings.js";
import type { Mappings } from "./mappings-port.js";
import { LineCalls } from "./pipes/line-calls.js";
import { brokerStops, Lines } from "./pipes/lines.js";
import { Retained } from "./retained/retained.js";

/** The part of routing for MQTT. Every broker has it, because any broker may lead a source or a coordinator. */
export class MqttRouting {
  readonly lines: Lines;
  readonly calls: LeaderCalls;
  readonly dropped: DroppedMessages;
  readonly mappings: Mappings;
  readonly retained: Retained;
  readonly #stopping = new AbortController();

  constructor(routing: Routing) {
    setMaxListeners(0, this.stopped);
    this.lines = new Lines(routing);
    this.calls = new LineCalls(routing, this.lines, this.stopped);
    this.dropped = new DroppedMessages(routing);
    this.mappings = new LocalMappings(routing);
    this.retained = new Retained(routing, { mappings: this.mappings, calls: this.calls, dropped: this.dropped.count });
  }

  get stopped(): AbortSignal {
    return this.#stopping.signal;
  }

  close(): void {
    this.#stopping.abort(brokerStops());
    this.retained.close();
    this.lines.close();
  }
}
