import { withParts } from "../../api/method-row.js";
import type { GrpcPortParts, Listener, ListenerParts } from "../../server/listener/listener.js";
import type { Host, Protocol } from "../protocol.js";
import { ROCKETMQ_REMOTING, rocketmqConfig } from "./model/rocketmq-settings.js";
import { askProducers } from "./service/ask-producers.js";
import { Companions } from "./service/delays/companions.js";
import { delayProblems } from "./service/delays/delay-problems.js";
import { followTargets } from "./service/delays/follow-targets.js";
import { Mover } from "./service/delays/mover.js";
import { definePromotion } from "./service/delays/promotion.js";
import { defineGroupCalls } from "./service/groups/group-calls.js";
import { RemotingCoordinator } from "./service/groups/remoting-coordinator.js";
import { RemotingTopics } from "./service/groups/remoting-topics.js";
import { countsByTopic } from "./service/half-message-counts.js";
import { halfMessageMethods } from "./service/half-message-methods.js";
import { addHalfMessageMetrics } from "./service/half-message-metrics.js";
import { halfMessageProblems } from "./service/half-message-problems.js";
import { defineHalfCalls } from "./service/half-requests.js";
import { LiveProducers } from "./service/live-producers.js";
import { Replies } from "./service/replies.js";
import { rocketmqNames } from "./service/rocketmq-names.js";
import type { RocketmqRouting } from "./service/rocketmq-routing.js";
import { LocalHalfMessages } from "./state/local-half-messages.js";

export const rocketmqProtocol: Protocol = {
  name: "rocketmq",
  start(host) {
    const remotingCoordinator = new RemotingCoordinator(host.routing);
    const routing: RocketmqRouting = {
      ...host.routing,
      liveProducers: new LiveProducers(),
      replies: new Replies(host.routing),
      companions: new Companions(host.routing),
      groupCalls: defineGroupCalls(host.routing, remotingCoordinator),
      remotingTopics: new RemotingTopics(host.routing.groups),
      get halfCalls() {
        return halfCalls;
      },
    };
    const halfCalls = defineHalfCalls(routing);
    const halfMessages = routing.dataPlane.parts.add(new LocalHalfMessages(host.leaderServices));
    halfMessages.ask = (at, messages) => askProducers(routing, at, messages);
    addHalfMessageMetrics(host.metrics, halfMessages);
    const mover = new Mover(routing, definePromotion(routing, host.leaderServices));
    return {
      methods: withParts(routing, halfMessageMethods),
      listen: (parts) => listen(host, routing, parts),
      report: () => ({ halfMessages: countsByTopic(halfMessages.report()), stuckDelays: mover.report() }),
      names: rocketmqNames(() => routing.queues.view),
      *problems(findings) {
        yield* halfMessageProblems(findings);
        yield* delayProblems(findings);
      },
      startJob() {
        const jobs = [mover.start(), followTargets(routing, host.logger)];
        return { stop: () => jobs.forEach((job) => void job.stop()) };
      },
      stop: () => remotingCoordinator.stop(),
    };
  },
};

async function listen(
  { config }: Host,
  routing: RocketmqRouting,
  parts: ListenerParts & GrpcPortParts,
): Promise<Listener> {
  const settings = {
    ...rocketmqConfig(config),
    brokerProperties: () => rocketmqConfig(config).brokerProperties,
    recordBytesMax: config.produce.recordBytesMax,
  };
  if (parts.port.name === ROCKETMQ_REMOTING.name) {
    const { remotingListener } = await import("./listener/remoting/remoting-listener.js");
    return remotingListener({ ...parts, routing }, settings);
  }
  const { rocketmqListener } = await import("./listener/rocketmq-listener.js");
  const limits = { streamsMax: config.streams.perBrokerMax, unaryCallsMax: config.streams.perBrokerMax };
  return rocketmqListener({ ...parts, routing, limits, createServer: parts.grpcServerOf(parts.port.name) }, settings);
}
