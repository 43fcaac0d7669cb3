import assert from "node:assert/strict";
import { test } from "node:test";
import { startFakeCluster } from "../../support/fake-broker.ts";
import { connectTo } from "../harness.ts";

for (const [featureLevel, shown] of [
  [0, "1 or 2"],
  [10, "10"],
] as const) {
  test(`the first answer of a cluster with level ${shown} ends the connection, with the remedy`, async (context) => {
    const { cluster, stop } = await startFakeCluster(1);
    context.after(stop);
    const metadata = cluster.metadata.bind(cluster);
    const answers = context.mock.method(cluster, "metadata", (nodeId: number) => ({
      ...metadata(nodeId),
      featureLevel,
    }));
    await assert.rejects(connectTo(context, { brokers: cluster.addresses }), {
      reason: "FEATURE_LEVEL_UNSUPPORTED",
      message:
        `the cluster at ${cluster.addresses[0]} has feature level ${shown}, and this client needs level 11; ` +
        "use the client or quire command of the cluster's release until the cluster is upgraded",
    });
    assert.equal(answers.mock.callCount(), 1);
  });
}
