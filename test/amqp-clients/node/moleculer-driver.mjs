// A driver of application.ts: two nodes with the same service. Moleculer uses no confirms, so only an answer counts.
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const { ServiceBroker } = createRequire(join(process.env.CLIENT_FOLDER, "index.js"))("moleculer");

const [command, transporter] = process.argv.slice(2);
const NODES = ["shop-1", "shop-2"];
const createNode = (nodeID) => new ServiceBroker({ nodeID, transporter, logLevel: "warn" });

const shop = {
  name: "shop",
  actions: {
    note: ({ params }) => console.log(`read ${params.number}`),
    where: ({ broker }) => broker.nodeID,
    fail: () => Promise.reject(new Error("sold out")),
    count: ({ params }) => params.text.length,
  },
  events: {
    ordered: (context) => console.log(`saw event ${context.params.item}`),
    closing: (context) => console.log(`saw broadcast on ${context.broker.nodeID}`),
  },
};

async function serve() {
  for (const node of NODES.map(createNode)) {
    node.createService(shop);
    await node.start();
  }
  console.log("started");
}

async function call(node) {
  const where = (options) => node.call("shop.where", {}, options);
  for (const nodeID of NODES) while (!(await where({ nodeID }).catch(() => false))) await sleep(100);
  console.log(`saw balanced calls ${[await where(), await where()].sort()}`);
  console.log(`saw error ${await node.call("shop.fail").catch(({ message }) => message)}`);
  console.log(`saw large call ${await node.call("shop.count", { text: "x".repeat(1_000_000) })}`);
  console.log(`saw ping ${Object.keys(await node.ping(NODES, 60_000)).sort()}`);
  await node.emit("ordered", { item: "book" });
  await node.broadcast("closing");
  await node.stop();
}

async function produce(node) {
  for (let number = 1; ; number++) {
    await node.call("shop.note", { number }, { nodeID: NODES[0], timeout: 2_000 }).then(
      () => console.log(`acked ${number}`),
      (error) => console.error(String(error)),
    );
    await sleep(20);
  }
}

if (command === "serve") await serve();
else {
  const node = createNode();
  await node.start();
  await { call, produce }[command](node);
}
