import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "amqplib";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { CLIENT_FOLDER, ClientStage } from "../support/outside-clients/client-stage.ts";
import { withSecuredCluster } from "../support/with-secured-cluster.ts";

test("rabbit-hole reads a client's numbers, and creates, updates and deletes Terraform's resources", async () => {
  const [api, amqp] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const flags: Readonly<Record<number, string[]>> = {
    1: ["--amqp-management-listen", api],
    2: ["--amqp-listen", amqp],
  };
  const play = async (stage: ClientStage): Promise<void> => {
    const run = async (command: string): Promise<void> => {
      const program = stage.start(command, [join(CLIENT_FOLDER, "driver"), command, `http://${api}`]);
      assert.equal(await program.ended(), 0, program.lines.join("\n"));
    };
    const connection = await connect(`amqp://${amqp}`);
    try {
      const channel = await connection.createConfirmChannel();
      await channel.assertQueue("jobs");
      for (const body of ["a", "b", "c"]) channel.sendToQueue("jobs", Buffer.from(body));
      await channel.waitForConfirms();
      await channel.prefetch(1);
      await channel.consume("jobs", () => {});
      await run("monitor");
    } finally {
      await connection.close();
    }
    await run("resources");
  };
  await withSecuredCluster(
    "none",
    (secured) => new ClientStage(secured).play(play),
    (nodeId) => flags[nodeId] ?? [],
  );
});
