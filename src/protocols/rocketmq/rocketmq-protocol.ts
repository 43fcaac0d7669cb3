import { withParts } from "../../api/method-row.js";
import type { GrpcPortParts, Listener, ListenerParts } from "../../server/listener/listener.js";
import type { Host, Protocol } from "../protocol.js";
import { rocketmqConfig } from "./model/rocketmq-settings.js";
import { askProducers } from "./service/ask-producers.js";
import { countsByTopic } from "./service/half-message-counts.js";
import { halfMessageMethods } from "./service/half-message-methods.js";
import { addHalfMessageMetrics } from "./service/half-message-metrics.js";
import { halfMessageProblems } from "./service/half-message-problems.js";
import { defineHalfCalls } from "./service/half-requests.js";
import { LiveProducers } from "./service/live-producers.js";
import type { RocketmqRouting } from "./service/rocketmq-routing.js";
import { LocalHalfMessages } from "./state/local-half-messages.js";

export const rocketmqProtocol: Protocol = {
  name: "rocketmq",
  start(host) {
    const routing: RocketmqRouting = {
      ...host.routing,
      liveProducers: new LiveProducers(),
      get halfCalls() {
        return halfCalls;
      },
    };
    const halfCalls = defineHalfCalls(routing);
    const halfMessages = routing.dataPlane.parts.add(new LocalHalfMessages(host.leaderServices));
    halfMessages.ask = (at, messages) => askProducers(routing, at, messages);
    addHalfMessageMetrics(host.metrics, halfMessages);
    return {
      methods: withParts(routing, halfMessageMethods),
      listen: (parts) => listen(host, routing, parts),
      report: () => ({ halfMessages: countsByTopic(halfMessages.report()) }),
      problems: halfMessageProblems,
    };
  },
};

async function listen(
  { config }: Host,
  routing: RocketmqRouting,
  parts: ListenerParts & GrpcPortParts,
): Promise<Listener> {
  const { rocketmqListener } = await import("./listener/rocketmq-listener.js");
  const limits = { streamsMax: config.streams.perBrokerMax, unaryCallsMax: config.streams.perBrokerMax };
  const settings = { ...rocketmqConfig(config), recordBytesMax: config.produce.recordBytesMax };
  return rocketmqListener({ ...parts, routing, limits, createServer: parts.grpcServerOf(parts.port.name) }, settings);
}
