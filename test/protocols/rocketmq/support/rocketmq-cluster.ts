import { brokerConfigs, hostOf } from "../../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../../src/testing/memory-cluster.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { until } from "../../../support/until.ts";
import { RawClient, type RawOptions } from "./raw-client.ts";
import { RemotingClient, type RemotingOptions } from "./remoting-client.ts";

const STEP_MS = 250;

/** Starts the in-memory cluster with RocketMQ listeners, and a client of Quire's own. Default: three brokers. */
export async function startRocketmqCluster({
  brokers = 3,
  seed = 1,
  settings = {},
}: {
  brokers?: number;
  seed?: number;
  settings?: object;
} = {}) {
  const cluster = new MemoryCluster({
    seed,
    dateMs: Date.UTC(2030, 0),
    configs: brokerConfigs(brokers, settings, ["rocketmq", "remoting"]),
  });
  await cluster.start();
  let clients = 0;
  return {
    cluster,
    quire: await cluster.connect(),
    /** Returns a client with a connection and an id of its own. */
    raw(nodeId = 1, options: RawOptions = {}): RawClient {
      const { dial, clock } = cluster.startClient();
      return new RawClient(dial(`${hostOf(nodeId)}:8081`, clientChannelOptions), clock, {
        clientId: `raw-${++clients}`,
        ...options,
      });
    },
    /** Returns a Remoting client on a machine of its own. */
    remoting: (nodeId = 1, options: RemotingOptions = {}): RemotingClient =>
      new RemotingClient(cluster.startClient().connectSocket(`${hostOf(nodeId)}:9876`), options),
    /** Advances the clock before each check. */
    until: (what: string, condition: () => boolean | Promise<boolean>) =>
      until(() => cluster.clock.advance(STEP_MS).then(condition), what),
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}
