import { ROCKETMQ_REMOTING } from "../../../../src/protocols/rocketmq/model/rocketmq-settings.ts";
import type { Feature } from "../../../simulation/run/mix/feature.ts";
import { guest } from "../../../simulation/run/mix/guest.ts";
import { REPLIES, REQUESTS, remotingRequests } from "./remoting/requests.ts";
import { broadcaster, litePuller, pushGroup, remotingProducer } from "./remoting/shared-topic.ts";
import { withGrpcClients, withRemotingClients } from "./rocketmq-simulation.ts";
import { fifoGroup, plainGroup, producer } from "./shared-topic.ts";

const grpc = ["rocketmq"];
const remoting = [ROCKETMQ_REMOTING.name];

/** What RocketMQ adds to a mixed run. */
export const rocketmqFeatures: readonly Feature[] = [
  {
    name: "rocketmq producer",
    writes: true,
    listeners: grpc,
    paths: ["rocketmq: sends", "rocketmq: repeated sends"],
    cast: producer,
  },
  { name: "rocketmq group", listeners: grpc, paths: ["rocketmq: messages of Plain"], cast: plainGroup },
  { name: "rocketmq fifo group", listeners: grpc, paths: ["rocketmq: messages of Fifo"], cast: fifoGroup },
  { name: "remoting producer", writes: true, listeners: remoting, paths: ["remoting: sends"], cast: remotingProducer },
  { name: "remoting requests", writes: true, listeners: remoting, paths: [REQUESTS, REPLIES], cast: remotingRequests },
  { name: "remoting group", listeners: remoting, paths: ["remoting: pushed", "remoting: retries"], cast: pushGroup },
  { name: "remoting broadcast", listeners: remoting, paths: ["remoting: broadcast"], cast: broadcaster },
  { name: "remoting pull", listeners: remoting, paths: ["remoting: pulled"], cast: litePuller },
  guest("rocketmq workload", withGrpcClients, { paths: ["acks", "expired handles", "recalls", "checks"] }),
  guest("remoting workload", withRemotingClients, { paths: ["shutdowns", "changed locks", "refused locks"] }),
];
