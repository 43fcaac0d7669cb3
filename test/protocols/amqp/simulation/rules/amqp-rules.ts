/** The ways of AMQP clients, of RabbitMQ's management API, and of the console's AMQP pages. */
import { tableOfJson } from "../../../../../src/protocols/amqp/model/table-json.ts";
import { amqpRoutes } from "../../../../../src/protocols/amqp/tools/amqp-routes.ts";
import type { Data, Way } from "../../../../simulation/run/permissions/repertoire.ts";
import { rulesFeature } from "../../../../simulation/run/permissions/rules-feature.ts";
import { socketOf, type Visitor } from "../../../../simulation/run/permissions/visitor.ts";
import { ignoreRefusal } from "../../../../simulation/run/queues/sim-worker.ts";
import { RawClient } from "../../support/raw-client.ts";
import { amqpScenes } from "./amqp-scenes.ts";

const CHANNEL = 1;
const MANAGEMENT_PORT = 15_672;
const CONNECT = "describe vhost VHOST";
const READ = "read queue VHOST:QUEUE";
const PUBLISH = "write exchange VHOST:EXCHANGE";
const DIRECTLY = "write exchange VHOST:amq.default";
const OWN_QUEUE = ["create", "read", "write"].map((operation) => `${operation} queue VHOST:OWN`);
const OWN_EXCHANGE = ["create", "read", "write"].map((operation) => `${operation} exchange VHOST:OWN`);

const sockets = new WeakMap<Visitor, ReturnType<typeof socketOf>>();

/** Closes the connection of the user's earlier attempt, because it may have an exclusive queue. */
function connect(user: Visitor, { vhost }: Data): Promise<RawClient> {
  return user.keep("amqp", async () => {
    const socket = socketOf(user.trial, 5672);
    sockets.get(user)?.destroy();
    sockets.set(user, socket);
    const client = new RawClient(socket);
    client.onMethod = ({ kind, content }) => {
      if (content !== undefined && kind !== "basic.return") user.see(content.body);
      return kind === "basic.deliver";
    };
    await client.open({ vhost, user: user.name, password: user.credentials.secret });
    await client.call(CHANNEL, "channel.open");
    return client;
  });
}

/** Declares a stored or a temporary queue with the name of the user. */
async function declareOwn(user: Visitor, data: Data, json: object = {}, isStored = false): Promise<RawClient> {
  const { trial, name } = user;
  const exclusive = await user.keep("exclusive", async () => !isStored && trial.life.random.oneIn(2));
  const client = await connect(user, data);
  // A further attempt has another connection, and may draw the other kind.
  const remove = () => trial.operator.amqp().delete("queue", { vhost: data.vhost, name }).catch(ignoreRefusal);
  await remove();
  if (!exclusive) trial.atEnd(remove);
  await client.call(CHANNEL, "queue.declare", { queue: name, durable: true, exclusive, arguments: tableOfJson(json) });
  return client;
}

const consume = (client: RawClient, queue: string) => client.call(CHANNEL, "basic.consume", { queue, noAck: true });

/** Publishes with a confirm. */
async function publish(
  user: Visitor,
  data: Data,
  exchange: string,
  routingKey: string,
  headers?: object,
): Promise<void> {
  const client = await connect(user, data);
  await client.call(CHANNEL, "confirm.select");
  client.publish(CHANNEL, user.mark, {
    exchange,
    routingKey,
    properties: headers ? { headers: tableOfJson(headers) } : {},
  });
  await client.next(CHANNEL, "basic.ack", "basic.nack");
}

/** The management port closes the connection after its answer. @param request such as `GET queues/VHOST/QUEUE` */
function callApi(user: Visitor, data: Data, request: string, json?: object): Promise<string> {
  const names: Readonly<Record<string, unknown>> = { ...data, own: user.name };
  const [method, path = ""] = request.split(" ");
  const body = JSON.stringify(json) ?? "";
  const head = [
    `${method} /api/${path.replace(/[A-Z]+/g, (word) => encodeURIComponent(String(names[word.toLowerCase()])))} HTTP/1.1`,
    "host: localhost",
    `authorization: Basic ${btoa(`${user.name}:${user.credentials.secret}`)}`,
    `content-length: ${body.length}`,
  ];
  const socket = socketOf(user.trial, MANAGEMENT_PORT);
  socket.write(`${head.join("\r\n")}\r\n\r\n${body}`);
  return new Promise((resolve, reject) => {
    let answer = "";
    socket.on("data", (chunk: Buffer) => (answer += chunk)).on("error", reject);
    // The head has the real date.
    socket.on("end", () =>
      answer.startsWith("HTTP/1.1 2") ? resolve(answer) : reject(new Error(answer.split("\r\n").at(-1))),
    );
  });
}

const setPolicy = (user: Visitor, data: Data, pattern: string, definition: object) =>
  callApi(user, data, "PUT policies/VHOST/OWN", { pattern, definition, "apply-to": "queues" });

const byPolicy = (door: Way["doors"][0], definition: object): Way => ({
  doors: [door],
  needs: ["alter vhost VHOST"],
  act(user, data) {
    const patterns = [`^${data.queue}$`, `^${data.queue}\\b$`, `^(none|${data.queue})$`];
    return setPolicy(user, data, user.trial.life.random.pick(patterns) ?? "", definition);
  },
});

const dying = (exchange: string, key: string) => ({
  "message-ttl": 0,
  "dead-letter-exchange": exchange,
  "dead-letter-routing-key": key,
});
const asArguments = (definition: object) =>
  Object.fromEntries(Object.entries(definition).map(([key, value]) => [`x-${key}`, value]));
const publishToOwn: Way["act"] = (user, data) => publish(user, data, "", user.name);

const readingWays: Readonly<Record<string, Way>> = {
  "consume with AMQP": {
    doors: ["queue read"],
    needs: [CONNECT, READ],
    open: async (user, data) => consume(await connect(user, data), data.queue),
  },
  "get with AMQP": {
    doors: ["queue read", "queue emptied"],
    needs: [CONNECT, READ],
    open: connect,
    async act(user, data) {
      const client = await connect(user, data);
      do client.send(CHANNEL, "basic.get", { queue: data.queue, noAck: true });
      while ((await client.next(CHANNEL, "basic.get-ok", "basic.get-empty")).kind === "basic.get-ok");
    },
  },
  "get through the management API": {
    doors: ["queue read", "queue emptied"],
    needs: [CONNECT, READ],
    act: (user, data) =>
      callApi(user, data, "POST queues/VHOST/QUEUE/get", { count: 20, ackmode: "ack_requeue_false" }),
  },
  "move to an own queue in the console": {
    doors: ["queue read", "queue emptied"],
    needs: [READ, DIRECTLY],
    uses: [CONNECT, ...OWN_QUEUE],
    open: async (user, data) => consume(await declareOwn(user, data, {}, true), user.name),
    act: (user, { vhost, queue }) =>
      user.console(amqpRoutes, "/amqp/queue/move", { vhost, name: queue, to: user.name }),
  },
  "adopt the topic": {
    doors: ["topic read"],
    needs: [CONNECT, "read topic TOPIC"],
    uses: [...OWN_QUEUE, "write topic TOPIC", "read group amqp-*"],
    open: async (user, data) => consume(await declareOwn(user, data, { "x-quire-topic": data.topic }, true), user.name),
  },
  "bind an own queue": {
    doors: ["exchange read"],
    needs: [CONNECT, "read exchange VHOST:EXCHANGE"],
    uses: OWN_QUEUE,
    async open(user, data) {
      const client = await declareOwn(user, data);
      await client.call(CHANNEL, "queue.bind", { exchange: data.exchange, queue: user.name, routingKey: data.key });
      await consume(client, user.name);
    },
  },
  "bind an own exchange": {
    doors: ["exchange read"],
    needs: [CONNECT, "read exchange VHOST:EXCHANGE"],
    uses: [...OWN_QUEUE, ...OWN_EXCHANGE],
    async open(user, data) {
      const { name } = user;
      const client = await declareOwn(user, data);
      await client.call(CHANNEL, "exchange.declare", { exchange: name, type: "fanout" });
      await client.call(CHANNEL, "queue.bind", { exchange: name, queue: name });
      await client.call(CHANNEL, "exchange.bind", { source: data.exchange, destination: name, routingKey: data.key });
      await consume(client, name);
    },
  },
};

const writingWays: Readonly<Record<string, Way>> = {
  "publish to the exchange": {
    doors: ["exchange written"],
    needs: [CONNECT, PUBLISH],
    open: connect,
    act: (user, data) => publish(user, data, data.exchange, data.key),
  },
  "publish with a blind copy": {
    doors: ["queue written"],
    needs: [CONNECT, DIRECTLY],
    act: (user, data) => publish(user, data, "", "nowhere", { BCC: [data.queue] }),
  },
  "publish in an AMQP transaction": {
    doors: ["exchange written"],
    needs: [CONNECT, PUBLISH],
    open: async (user, data) => (await connect(user, data)).call(CHANNEL, "tx.select"),
    async act(user, data) {
      const client = await connect(user, data);
      client.publish(CHANNEL, user.mark, { exchange: data.exchange, routingKey: data.key });
      await client.call(CHANNEL, "tx.commit");
    },
  },
  "publish through the management API": {
    doors: ["exchange written"],
    needs: [CONNECT, PUBLISH],
    act: (user, data) =>
      callApi(user, data, "POST exchanges/VHOST/EXCHANGE/publish", {
        routing_key: data.key,
        payload: user.mark,
        payload_encoding: "string",
        properties: {},
      }),
  },
  "publish to an own exchange with an alternate exchange": {
    doors: ["exchange written"],
    needs: [CONNECT, PUBLISH],
    uses: OWN_EXCHANGE,
    async open(user, data) {
      const table = tableOfJson({ "alternate-exchange": data.exchange });
      await (await connect(user, data)).call(CHANNEL, "exchange.declare", {
        exchange: user.name,
        type: "direct",
        arguments: table,
      });
    },
    act: (user, data) => publish(user, data, user.name, data.key),
  },
  "bind the queue to an own exchange": {
    doors: ["queue written"],
    needs: [CONNECT, "write queue VHOST:QUEUE"],
    uses: OWN_EXCHANGE,
    async open(user, data) {
      const client = await connect(user, data);
      await client.call(CHANNEL, "exchange.declare", { exchange: user.name, type: "fanout" });
      await client.call(CHANNEL, "queue.bind", { exchange: user.name, queue: data.queue });
    },
    act: (user, data) => publish(user, data, user.name, ""),
  },
  "publish to an own queue on the topic": {
    doors: ["topic written"],
    needs: [CONNECT, DIRECTLY, "write topic TOPIC"],
    uses: [...OWN_QUEUE, "read topic TOPIC"],
    open: (user, data) => declareOwn(user, data, { "x-quire-topic": data.topic }, true),
    act: publishToOwn,
  },
  "let a dead letter go to the exchange": {
    doors: ["dead letter written"],
    needs: [CONNECT, PUBLISH],
    uses: [...OWN_QUEUE, DIRECTLY],
    open: (user, data) => declareOwn(user, data, asArguments(dying(data.exchange, data.key))),
    act: publishToOwn,
  },
  "let a dead letter go to the exchange by a policy": {
    doors: ["dead letter written"],
    needs: [CONNECT, PUBLISH],
    uses: [...OWN_QUEUE, DIRECTLY, "alter vhost VHOST"],
    open: (user, data) =>
      declareOwn(user, data).then(() => setPolicy(user, data, `^${user.name}$`, dying(data.exchange, data.key))),
    act: publishToOwn,
  },
  "let a dead letter go to the queue": {
    doors: ["queue written"],
    needs: [CONNECT, DIRECTLY],
    uses: OWN_QUEUE,
    open: (user, data) => declareOwn(user, data, asArguments(dying("", data.queue))),
    act: publishToOwn,
  },
};

const removingWays: Readonly<Record<string, Way>> = {
  purge: {
    doors: ["queue emptied"],
    needs: [CONNECT, READ],
    act: async (user, data) => (await connect(user, data)).call(CHANNEL, "queue.purge", { queue: data.queue }),
  },
  "consume and cancel": {
    doors: ["queue emptied"],
    needs: [CONNECT, READ],
    async act(user, data) {
      const client = await connect(user, data);
      const { consumerTag } = await consume(client, data.queue);
      await user.trial.life.pause(200);
      await client.call(CHANNEL, "basic.cancel", { consumerTag });
    },
  },
  unbind: {
    doors: ["queue changed"],
    needs: [CONNECT, "write queue VHOST:QUEUE", "read exchange VHOST:EXCHANGE"],
    act: async (user, data) =>
      (await connect(user, data)).call(CHANNEL, "queue.unbind", {
        exchange: data.exchange,
        queue: data.queue,
        routingKey: data.key,
      }),
  },
  "delete the queue": {
    doors: ["queue destroyed"],
    needs: [CONNECT, "delete queue VHOST:QUEUE"],
    act: async (user, data) => (await connect(user, data)).call(CHANNEL, "queue.delete", { queue: data.queue }),
  },
  "delete the queue through the management API": {
    doors: ["queue destroyed"],
    needs: [CONNECT, "delete queue VHOST:QUEUE"],
    act: (user, data) => callApi(user, data, "DELETE queues/VHOST/QUEUE"),
  },
  "delete the virtual host in the console": {
    doors: ["vhost destroyed"],
    needs: ["delete vhost VHOST"],
    act: (user, { vhost }) => user.console(amqpRoutes, "/amqp/vhost/delete", { name: vhost }),
  },
  "set a policy": byPolicy("policy changed", { "consumer-timeout": 1 }),
  "set a policy with a limit": byPolicy("policy emptied", { "max-length": 0 }),
  "set a policy with an expiry": byPolicy("policy destroyed", { expires: 100 }),
};

export const amqpRules = rulesFeature(
  "amqp rules",
  { scenes: amqpScenes, ways: { ...readingWays, ...writingWays, ...removingWays } },
  {
    listeners: ["amqp"],
    flags: {
      "amqp-management-listen": `0.0.0.0:${MANAGEMENT_PORT}`,
      // A binding of a forbidden user would keep the operator from planting the next mark for five minutes.
      "amqp-suspended-route-ms": "200ms",
    },
  },
);
