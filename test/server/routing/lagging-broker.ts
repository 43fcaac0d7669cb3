import type { TestContext } from "node:test";
import { hostOf } from "../../../src/testing/broker-configs.ts";
import { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import { startTestCluster } from "../../../src/testing/start-test-cluster.ts";
import { callUnary } from "../../../src/wire/call.ts";
import type { Init } from "../../../src/wire/messages/messages.ts";
import type { UnaryMethod } from "../../../src/wire/method.ts";
import { clusterService, operationsService } from "../../../src/wire/services.ts";

const LAG_MS = 300;
const DRAINED = 2;

/**
 * Starts a test cluster in which one broker gets the controller's messages late. It is drained, so that no change waits
 * for it as a leader. The topic `orders` has one partition, which the controller leads. `atController` and `atLagging`
 * send a request to these two brokers.
 */
export async function startLaggingBroker(t: TestContext) {
  const portsOf = t.mock.method(SimNetwork.prototype, "portsOf");
  const cluster = await startTestCluster({ seed: 1 });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const ofClient = portsOf.mock.calls.at(-1);
  if (ofClient?.result === undefined) throw new Error("the client has no ports");
  const { dial } = ofClient.result;
  const at = (nodeId: number) => {
    const channel = dial(`${hostOf(nodeId)}:9701`, {});
    return <Request, Response>(method: UnaryMethod<Request, Response>, request: Init<Request>) =>
      callUnary(channel, method, request);
  };
  const controller = (await at(1)(clusterService.GetMetadata, {})).metadata?.controllerNodeId ?? 0;
  const lagging = (controller % 3) + 1;
  const [atController, atLagging] = [at(controller), at(lagging)];
  await atController(operationsService.SetBrokerState, { nodeId: lagging, state: DRAINED });
  const orders = quire.topic<number>("orders");
  await orders.create({ partitions: 1 });
  await orders.transferLeader(0, controller);
  (ofClient.this as SimNetwork).faults.delay(hostOf(controller), hostOf(lagging), LAG_MS);
  return { quire, orders, atController, atLagging, caughtUp: () => cluster.clock.advance("1 second") };
}
