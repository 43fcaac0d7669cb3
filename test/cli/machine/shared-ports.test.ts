import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import type { ToBroker } from "../../../src/cli/machine/machine-messages.ts";
import { SharedPorts } from "../../../src/cli/machine/shared-ports.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { until } from "../../support/until.ts";

async function sharedPort(context: TestContext) {
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const ports = new SharedPorts(silentLogger);
  const addBroker = async ({ hangs = false } = {}) => {
    const broker = {
      connections: 0,
      problem: undefined as string | undefined,
      send(message: ToBroker, socket?: Socket) {
        if (message.kind === "listening") broker.problem = message.problem;
        if (socket === undefined) return;
        broker.connections += 1;
        socket.destroy();
        if (!hangs) ports.accepted(broker, address);
      },
    };
    context.after(() => ports.closeAll(broker));
    await ports.listen(broker, address);
    return broker;
  };
  const visit = () => once(connect(port, "127.0.0.1").resume(), "close");
  return { port, ports, addBroker, visit };
}

test("the brokers get connections in turn, and one that hangs gets only one", async (context) => {
  const { addBroker, visit } = await sharedPort(context);
  const brokers = [await addBroker(), await addBroker({ hangs: true }), await addBroker(), await addBroker()];
  await Promise.all(Array.from({ length: 31 }, visit));
  assert.deepEqual(
    brokers.map(({ connections }) => connections),
    [10, 1, 10, 10],
  );
});

test("a connection waits for a broker, and the port closes with its last broker", async (context) => {
  const { ports, addBroker, visit } = await sharedPort(context);
  const hung = await addBroker({ hangs: true });
  const visits = Promise.all([visit(), visit()]);
  await until(() => hung.connections === 1);
  const next = await addBroker();
  await visits;
  ports.closeAll(hung);
  await visit();
  assert.equal(next.connections, 2);
  ports.closeAll(next);
  await assert.rejects(visit(), { code: "ECONNREFUSED" });
});

test("a broker learns that the port is taken, and gets it once it is free", async (context) => {
  const { port, addBroker } = await sharedPort(context);
  const other = createServer().listen(port, "127.0.0.1");
  await once(other, "listening");
  const refused = await addBroker();
  await once(other.close(), "close");
  assert.match(refused.problem ?? "", /EADDRINUSE/);
  assert.equal((await addBroker()).problem, undefined);
});

test("a broker that does not serve gets no connections while another one does", async (context) => {
  const { ports, addBroker, visit } = await sharedPort(context);
  const [starting, serving] = [await addBroker(), await addBroker()];
  ports.setServing(serving, true);
  await Promise.all([visit(), visit()]);
  assert.deepEqual([starting.connections, serving.connections], [0, 2]);
  ports.setServing(starting, true);
  await Promise.all([visit(), visit()]);
  assert.deepEqual([starting.connections, serving.connections], [1, 3]);
});
