import type { AccessRule } from "../../../../src/base/access/access.ts";
import { securityWarnings } from "../../../../src/cli/status/security-warnings.ts";
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import { brokerConfigs, hostOf } from "../../../../src/testing/broker-configs.ts";
import { MemoryCluster } from "../../../../src/testing/memory-cluster.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import { RawClient as AmqpClient } from "../../amqp/support/raw-client.ts";
import { ShareClient } from "../../kafka/listener/share-groups/share-client.ts";
import { type ConnectOptions, RawClient as MqttClient } from "../../mqtt/support/raw-client.ts";
import { RawClient as RocketmqClient } from "../../rocketmq/support/raw-client.ts";
import { RemotingClient } from "../../rocketmq/support/remoting-client.ts";
import { signedHeaders } from "../../rocketmq/support/signed-headers.ts";

export const SECRET = "salary";

export type Stage = Awaited<ReturnType<typeof startStage>>;

/** A rule is written as `read topic orders` or `deny read topic orders`. */
function ruleOf(user: string, line: string): AccessRule {
  const [operation, resource, name = ""] = line.replace("deny ", "").split(" ");
  return { principal: `user:${user}`, deny: line.startsWith("deny "), operation, resource, name } as AccessRule;
}

const amqpOf = (raw: AmqpClient) => ({
  raw,
  queue: (queue: string, json: object = {}, exclusive = false) =>
    raw.call(1, "queue.declare", { queue, durable: true, exclusive, arguments: tableOfJson(json) }),
  exchange: (exchange: string, json: object = {}) =>
    raw.call(1, "exchange.declare", { exchange, type: "fanout", arguments: tableOfJson(json) }),
  bind: (exchange: string, queue: string) => raw.call(1, "queue.bind", { exchange, queue }),
  /** Returns whether the message is confirmed. */
  async publish(exchange: string, routingKey = ""): Promise<boolean> {
    raw.publish(1, SECRET, { exchange, routingKey });
    return (await raw.next(1, "basic.ack", "basic.nack")).kind === "basic.ack";
  },
  /** Takes a message, and returns whether there was one. */
  async takes(queue: string): Promise<boolean> {
    raw.send(1, "basic.get", { queue, noAck: true });
    return (await raw.next(1, "basic.get-ok", "basic.get-empty")).kind === "basic.get-ok";
  },
});

/** The arguments of a queue whose messages soon become dead letters. */
export const expiringTo = (exchange: string, key?: string) => ({
  "x-message-ttl": 100,
  "x-dead-letter-exchange": exchange,
  ...(key && { "x-dead-letter-routing-key": key }),
});

/**
 * An in-memory cluster with the topics `from` and `to`, an administrator on the first broker, and the user `shop` on
 * the last.
 */
export async function startStage(rules: readonly string[], brokers = 1, more: object = {}) {
  const settings = { "auth.mode": "optional", "auth.administrators": ["admin"], ...more };
  const dateMs = Date.UTC(2030, 0);
  const cluster = new MemoryCluster({
    seed: 1,
    dateMs,
    configs: brokerConfigs(brokers, settings, ["amqp", "kafka", "mqtt", "rocketmq", "remoting"]),
  });
  const clusters = [cluster];
  const deferred: (() => unknown)[] = [];
  await cluster.start();
  const { security } = await cluster.connect();

  async function addUser(user: string, granted: readonly string[], nodeId = brokers) {
    const change = (kind: "add" | "remove", lines: readonly string[]) =>
      security.changeRules({ [kind]: lines.map((line) => ruleOf(user, line)) });
    await security.createUser(user);
    await change("add", ["describe vhost /", ...granted]);
    const { secret } = await security.createToken({ user });
    const { connectSocket, dial, clock } = cluster.startClient();
    const host = hostOf(nodeId);
    const raw = new AmqpClient(connectSocket(`${host}:5672`));
    await raw.open({ user, password: secret });
    await raw.call(1, "channel.open");
    await raw.call(1, "confirm.select");
    const quire = await cluster.connect({ token: secret });
    return {
      ...amqpOf(raw),
      quire,
      from: quire.topic<string>("from"),
      to: quire.topic<string>("to"),
      /** Sends a job that soon becomes a dead letter. */
      sendExpiring: () => quire.topic("from").send(SECRET, { expiresAt: new Date(clock.wallMs() + 500) }),
      addRules: (...lines: string[]) => change("add", lines),
      removeRules: (...lines: string[]) => change("remove", lines),
      policy: (pattern: string, definition: Record<string, unknown>) =>
        quire.amqp().declare("policy", { name: "policy", pattern, definition }),
      async mqtt(options: ConnectOptions = {}) {
        const client = new MqttClient(connectSocket(`${host}:1883`));
        await client.connect({ username: user, password: Buffer.from(secret), ...options });
        return client;
      },
      /** A member of the share group `from`. */
      kafka: () =>
        new ShareClient({ brokers: [`${host}:9092`], clock, connectSocket }, "from", {
          login: { mechanism: "PLAIN", user, password: secret },
        }),
      async remoting() {
        const key = await security.createToken({ user, accessKey: true });
        return new RemotingClient(connectSocket(`${host}:9876`), { key });
      },
      async rocketmq() {
        const headers = signedHeaders(await security.createToken({ user, accessKey: true }), clock.wallMs());
        return new RocketmqClient(dial(`${host}:8081`, clientChannelOptions), clock, { headers });
      },
    };
  }

  const admin = await addUser("admin", [], 1);
  for (const topic of [admin.from, admin.to]) await topic.create({ partitions: 1 });
  return {
    cluster,
    admin,
    addUser,
    shop: await addUser("shop", rules),
    async settle(ms = 3_000): Promise<void> {
      await Promise.all(clusters.map(({ clock }) => clock.advance(ms)));
    },
    /** Starts a second cluster, without rules, and returns its client. */
    async otherCluster() {
      const other = new MemoryCluster({ seed: 2, dateMs, configs: brokerConfigs(1, {}) });
      clusters.push(other);
      await other.start();
      return await other.connect();
    },
    defer: (end: () => unknown): void => void deferred.push(end),
    hasRecord: async (name: string) =>
      (await admin.quire.topics()).some((topic) => topic.name === name) &&
      (await admin.quire.topic(name).offsets("latest")).get(0) !== 0,
    suspended: async () =>
      securityWarnings(await admin.quire.statistics().cluster()).flatMap(({ kind, summary }) =>
        kind === "ROUTE_SUSPENDED" ? summary : [],
      ),
    async [Symbol.asyncDispose]() {
      for (const end of deferred) await end();
      for (const each of clusters) await each.stop();
    },
  };
}
