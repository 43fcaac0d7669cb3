/** The tests of one Remoting client against Quire. */
import { test } from "node:test";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { ClientStage, stageTests } from "../../support/outside-clients/client-stage.ts";
import { WAIT_MS_MAX } from "../../support/until.ts";
import { withSecuredCluster } from "../../support/with-secured-cluster.ts";
import { createKey, PLAIN_LOGINS, QUICK_CHECKS } from "../quire-tests.ts";
import { type RemotingClient, remotingCommand } from "./clients.ts";
import { compareRemoting, type RemotingPlan } from "./compare.ts";
import { RemotingDriver } from "./driver.ts";
import { startLoadBalancer } from "./load-balancer.ts";
import { surviveRemoting } from "./survive.ts";

const stageTest = stageTests("rocketmq-remoting", (secured, addresses) =>
  Object.assign(new ClientStage(secured), { nameServers: addresses.join(";") }),
);

export function remotingTests(client: RemotingClient): void {
  const driverOn = (stage: ClientStage) =>
    new RemotingDriver((options) => stage.start(client, remotingCommand(client, stage.folder), options));

  stageTest(
    "the scenarios have the same results as on RocketMQ, except for the listed differences",
    async (stage) => {
      const access = { address: stage.nameServers, key: await createKey(stage) };
      const side = { broker: "Quire", ...access, prepare: (plan: RemotingPlan) => prepare(stage, plan) } as const;
      await compareRemoting(client, driverOn(stage), side);
    },
    "logins",
    [...QUICK_CHECKS, ...PLAIN_LOGINS],
  );

  stageTest(
    "the ledger holds while each broker is killed, with three name servers",
    (stage) => surviveRemoting(stage, driverOn(stage), stage.nameServers),
    "none",
    QUICK_CHECKS,
  );

  void test("the ledger holds while each broker is killed, behind a load balancer", async (t) => {
    const ports = await freePorts(3);
    const balancer = await startLoadBalancer(ports);
    t.after(() => balancer.close());
    await withSecuredCluster(
      "none",
      (secured) => new ClientStage(secured).play((stage) => surviveRemoting(stage, driverOn(stage), balancer.address)),
      (nodeId) => [
        ...["--rocketmq-remoting-listen", `127.0.0.1:${ports[nodeId - 1]}`],
        ...["--rocketmq-remoting-advertise", balancer.address, ...QUICK_CHECKS],
      ],
    );
  });
}

async function prepare({ quire }: ClientStage, { topics }: RemotingPlan): Promise<void> {
  for (const { name, queues } of topics) {
    const topic = quire.topic(name.replace(/^%/, "").replaceAll("%", "."));
    await topic.create({ partitions: queues, timeoutMs: WAIT_MS_MAX });
  }
}
