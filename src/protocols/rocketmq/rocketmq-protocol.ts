import { withParts } from "../../api/method-row.ts";
import type { GrpcPortParts, Listener, ListenerParts } from "../../server/listener/listener.ts";
import type { Host, Protocol } from "../protocol.ts";
import { ROCKETMQ_REMOTING, rocketmqConfig } from "./model/rocketmq-settings.ts";
import { askProducers } from "./service/ask-producers.ts";
import { Companions } from "./service/delays/companions.ts";
import { delayProblems } from "./service/delays/delay-problems.ts";
import { followTargets } from "./service/delays/follow-targets.ts";
import { Mover } from "./service/delays/mover.ts";
import { definePromotion } from "./service/delays/promotion.ts";
import { defineGroupCalls } from "./service/groups/group-calls.ts";
import { RemotingCoordinator } from "./service/groups/remoting-coordinator.ts";
import { RemotingTopics } from "./service/groups/remoting-topics.ts";
import { countsByTopic } from "./service/half-message-counts.ts";
import { halfMessageMethods } from "./service/half-message-methods.ts";
import { addHalfMessageMetrics } from "./service/half-message-metrics.ts";
import { halfMessageProblems } from "./service/half-message-problems.ts";
import { defineHalfCalls } from "./service/half-requests.ts";
import { LiveProducers } from "./service/live-producers.ts";
import { Replies } from "./service/replies.ts";
import { rocketmqNames } from "./service/rocketmq-names.ts";
import type { RocketmqRouting } from "./service/rocketmq-routing.ts";
import { LocalHalfMessages } from "./state/local-half-messages.ts";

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
  const settings = { ...rocketmqConfig(config), recordBytesMax: config.produce.recordBytesMax };
  if (parts.port.name === ROCKETMQ_REMOTING.name) {
    const { remotingListener } = await import("./listener/remoting/remoting-listener.ts");
    return remotingListener({ ...parts, routing }, settings);
  }
  const { rocketmqListener } = await import("./listener/rocketmq-listener.ts");
  const limits = { streamsMax: config.streams.perBrokerMax, unaryCallsMax: config.streams.perBrokerMax };
  return rocketmqListener({ ...parts, routing, limits, createServer: parts.grpcServerOf(parts.port.name) }, settings);
}
