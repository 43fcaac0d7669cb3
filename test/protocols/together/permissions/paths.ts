/**
 * Every way in which a broker moves or shows content for a user. The part of a name before the colon is its row in
 * docs/reference/security.md.
 */
import { tableOfJson } from "../../../../src/protocols/amqp/model/table-json.ts";
import { protoTimeOf } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { halfProducer, sortedValues } from "../../rocketmq/support/half-producer.ts";
import { copyPaths } from "./copy-paths.ts";
import { readerPaths } from "./reader-paths.ts";
import { expiringTo, SECRET, type Stage } from "./stage.ts";

export interface Path {
  /** The rules at the source and the target. The path ends if one is removed or denied. */
  readonly needs: readonly string[];
  /** Permissions that need no rule of their own. The path ends if one is denied. */
  readonly implied?: readonly string[];
  /** Further rules, which stay. */
  readonly setUp?: readonly string[];
  /** For a route: whether a refused message waits in the broker, or stays with its publisher. */
  readonly route?: "waits" | "nacks";
  /** Prepares the path as the user `shop`. */
  open(stage: Stage): Promise<{ send?(): unknown; arrived(): boolean | Promise<boolean> }>;
}

export const paths: Readonly<Record<string, Path>> = {
  "AMQP publish": {
    needs: ["write exchange /:amq.fanout"],
    implied: ["write queue /:out", "write topic out", "write exchange /:x"],
    async open({ admin, shop }) {
      await admin.queue("out");
      await admin.exchange("x");
      await admin.raw.call(1, "exchange.bind", { source: "amq.fanout", destination: "x" });
      await admin.bind("x", "out");
      return { send: () => shop.publish("amq.fanout"), arrived: () => admin.takes("out") };
    },
  },
  "AMQP publish: to a queue that passes it on by its routing key": {
    needs: [],
    implied: ["write queue /:out"],
    setUp: ["write exchange /:*"],
    async open({ admin, shop }) {
      await admin.queue("out");
      await admin.queue("in", expiringTo(""));
      await admin.bind("amq.fanout", "in");
      return { send: () => shop.publish("amq.fanout", "out"), arrived: () => admin.takes("out") };
    },
  },
  "AMQP consumer": {
    needs: ["read queue /:in"],
    implied: ["read topic in"],
    async open({ admin, shop }) {
      await admin.queue("in");
      await shop.raw.call(1, "basic.consume", { queue: "in" });
      return {
        send: () => admin.publish("", "in"),
        arrived: () => shop.raw.received.some(({ kind }) => kind === "basic.deliver"),
      };
    },
  },
  "AMQP consumer: an operator's get": {
    needs: ["read queue /:in"],
    implied: ["read topic in"],
    async open({ admin, shop }) {
      await admin.queue("in");
      return {
        send: () => admin.publish("", "in"),
        arrived: async () => (await shop.quire.amqp().get({ name: "in" }, { mode: "ack" })).length > 0,
      };
    },
  },
  "AMQP move": {
    needs: ["read queue /:in", "write queue /:out", "write exchange /:amq.default"],
    implied: ["read topic in", "write topic out"],
    async open({ admin, shop }) {
      for (const name of ["in", "out"]) await admin.queue(name);
      return {
        send: () => admin.publish("", "in").then(() => shop.quire.amqp().move({ name: "in" }, { to: "out" })),
        arrived: () => admin.takes("out"),
      };
    },
  },
  "AMQP consumer: get": {
    needs: ["read queue /:in"],
    implied: ["read topic in"],
    async open({ admin, shop }) {
      await admin.queue("in");
      await shop.takes("in");
      return { send: () => admin.publish("", "in"), arrived: () => shop.takes("in") };
    },
  },
  "AMQP consumer: of a stream": {
    needs: ["read queue /:in"],
    async open({ admin, shop }) {
      await admin.queue("in", { "x-queue-type": "stream" });
      await shop.raw.call(1, "basic.qos", { prefetchCount: 1 });
      await shop.raw.call(1, "basic.consume", { queue: "in" });
      return {
        send: () => admin.publish("", "in"),
        arrived: () => shop.raw.received.some(({ kind }) => kind === "basic.deliver"),
      };
    },
  },
  Binding: {
    needs: ["read exchange /:amq.fanout", "write queue /:out", "write topic to"],
    route: "nacks",
    async open({ admin, shop, hasRecord }) {
      await admin.queue("out", { "x-quire-topic": "to" });
      await shop.bind("amq.fanout", "out");
      return { send: () => admin.publish("amq.fanout"), arrived: () => hasRecord("to") };
    },
  },
  "Binding: of an exchange": {
    needs: ["read exchange /:x", "write exchange /:amq.fanout"],
    route: "nacks",
    async open({ admin, shop, hasRecord }) {
      await admin.queue("out", { "x-quire-topic": "to" });
      await admin.bind("amq.fanout", "out");
      await admin.exchange("x");
      await shop.raw.call(1, "exchange.bind", { source: "x", destination: "amq.fanout" });
      return { send: () => admin.publish("x"), arrived: () => hasRecord("to") };
    },
  },
  "Binding: of a temporary queue": {
    needs: ["read exchange /:amq.fanout", "write queue /:out"],
    setUp: ["create queue /:out", "read queue /:out"],
    async open({ admin, shop }) {
      await shop.queue("out", {}, true);
      await shop.bind("amq.fanout", "out");
      return { send: () => admin.publish("amq.fanout"), arrived: () => shop.takes("out") };
    },
  },
  "Binding: to the dead-letter exchange of another user": {
    needs: ["read exchange /:amq.fanout"],
    implied: ["read queue /:in", "read topic in"],
    setUp: ["all queue /:out"],
    route: "waits",
    async open({ admin, shop }) {
      await admin.queue("in", expiringTo("amq.fanout"));
      await shop.queue("out");
      await shop.bind("amq.fanout", "out");
      return { send: () => admin.publish("", "in"), arrived: () => shop.takes("out") };
    },
  },
  "Alternate exchange": {
    needs: ["read exchange /:x", "write exchange /:amq.fanout"],
    setUp: ["create exchange /:x"],
    route: "nacks",
    async open({ admin, shop, hasRecord }) {
      await admin.queue("out", { "x-quire-topic": "to" });
      await admin.bind("amq.fanout", "out");
      await shop.exchange("x", { "alternate-exchange": "amq.fanout" });
      return { send: () => admin.publish("x"), arrived: () => hasRecord("to") };
    },
  },
  "Alternate exchange: of a policy": {
    needs: ["read exchange /:x", "write exchange /:amq.fanout"],
    setUp: ["alter vhost /"],
    route: "nacks",
    async open({ admin, shop, hasRecord }) {
      await admin.queue("out", { "x-quire-topic": "to" });
      await admin.bind("amq.fanout", "out");
      await admin.exchange("x");
      await shop.policy("^x$", { "alternate-exchange": "amq.fanout" });
      return { send: () => admin.publish("x"), arrived: () => hasRecord("to") };
    },
  },
  "Delayed message": {
    needs: ["write exchange /:x"],
    implied: ["write queue /:out"],
    async open({ admin, shop }) {
      await admin.queue("out");
      await admin.quire
        .amqp()
        .declare("exchange", { name: "x", type: "x-delayed-message", arguments: { "x-delayed-type": "fanout" } });
      await admin.bind("x", "out");
      const properties = { headers: tableOfJson({ "x-delay": 500 }) };
      return {
        send: () => shop.raw.publish(1, SECRET, { exchange: "x", properties }),
        arrived: () => admin.takes("out"),
      };
    },
  },
  "Dead-letter exchange": {
    needs: ["read queue /:in", "write exchange /:amq.default", "write topic to"],
    implied: ["write queue /:out"],
    setUp: ["create queue /:in"],
    route: "waits",
    async open({ admin, shop, hasRecord }) {
      await admin.queue("out", { "x-quire-topic": "to" });
      await shop.queue("in", expiringTo("", "out"));
      return { send: () => admin.publish("", "in"), arrived: () => hasRecord("to") };
    },
  },
  "Dead-letter exchange: of a temporary queue": {
    needs: ["read queue /:in", "write topic to"],
    setUp: ["create queue /:in", "write exchange /:amq.default"],
    route: "waits",
    async open({ admin, shop, hasRecord }) {
      await admin.queue("out", { "x-quire-topic": "to" });
      await shop.queue("in", expiringTo("", "out"), true);
      return { send: () => admin.publish("", "in"), arrived: () => hasRecord("to") };
    },
  },
  "Dead-letter exchange: of a full queue": {
    needs: ["read queue /:in", "write topic to"],
    setUp: ["create queue /:in", "write exchange /:amq.default"],
    route: "nacks",
    async open({ admin, shop, hasRecord }) {
      await admin.queue("out", { "x-quire-topic": "to" });
      await shop.queue("in", { ...expiringTo("", "out"), "x-max-length": 0, "x-overflow": "reject-publish-dlx" });
      return { send: () => admin.publish("", "in"), arrived: () => hasRecord("to") };
    },
  },
  "Dead-letter exchange: of a policy that is older than its queue": {
    needs: ["read queue /:in", "write exchange /:amq.default", "write topic to", "read topic from"],
    setUp: ["alter vhost /"],
    route: "waits",
    async open({ admin, shop, hasRecord }) {
      await admin.queue("out", { "x-quire-topic": "to" });
      await shop.policy("^in$", { "message-ttl": 100, "dead-letter-exchange": "", "dead-letter-routing-key": "out" });
      await admin.queue("in", { "x-quire-topic": "from" });
      return { send: () => admin.publish("", "in"), arrived: () => hasRecord("to") };
    },
  },
  "Dead-letter exchange: with the routing key of a policy": {
    needs: ["read queue /:in"],
    setUp: ["alter vhost /", "write exchange /:amq.default", "write topic to"],
    route: "waits",
    async open({ admin, shop, hasRecord }) {
      await admin.queue("out", { "x-quire-topic": "to" });
      await admin.queue("in", expiringTo(""));
      await shop.policy("^in$", { "dead-letter-routing-key": "out" });
      return { send: () => admin.publish("", "in"), arrived: () => hasRecord("to") };
    },
  },
  "Chosen dead-letter topic": {
    needs: ["read topic from", "write topic to"],
    setUp: ["read group g"],
    route: "waits",
    async open({ admin, shop, hasRecord }) {
      await shop.from.queue("g").create({ deadLetterTopic: "to" });
      return { send: () => admin.sendExpiring(), arrived: () => hasRecord("to") };
    },
  },
  "Default dead-letter topic": {
    needs: [],
    implied: ["read topic from", "write topic from.g.dead"],
    setUp: ["read group g", "read topic from"],
    route: "waits",
    async open({ admin, shop, hasRecord }) {
      await shop.from.queue("g").create();
      return { send: () => admin.sendExpiring(), arrived: () => hasRecord("from.g.dead") };
    },
  },
  "Default dead-letter topic: of RocketMQ": {
    needs: [],
    implied: ["write topic DLQ.g"],
    setUp: ["read group g", "read topic from"],
    route: "waits",
    async open({ admin, shop, hasRecord, settle }) {
      const times = { invisibleDuration: protoTimeOf(10_000), longPollingTimeout: protoTimeOf(1) };
      const received = (await shop.rocketmq()).receive({
        group: { name: "g" },
        messageQueue: { topic: { name: "from" } },
        batchSize: 1,
        ...times,
      });
      await Promise.all([received, settle()]);
      return { send: () => admin.sendExpiring(), arrived: () => hasRecord("DLQ.g") };
    },
  },
  "Retry of dead letters": {
    needs: ["alter group g"],
    setUp: ["describe topic from"],
    async open({ admin, shop }) {
      await admin.from.queue("g").create();
      await admin.sendExpiring();
      return { arrived: async () => (await shop.from.queue("g").retryDead("all")) === 1 };
    },
  },
  Schedule: {
    needs: ["write topic to"],
    route: "waits",
    async open({ shop, hasRecord, settle }) {
      await shop.to.schedule("s", SECRET, { everyMs: 3_600_000 });
      return { send: () => settle(3_600_000), arrived: () => hasRecord("to") };
    },
  },
  "Schedule: its record in a list": {
    needs: [],
    implied: ["read topic to"],
    setUp: ["write topic to"],
    async open({ admin, shop }) {
      await admin.to.schedule("s", SECRET, { everyMs: 3_600_000 });
      return {
        arrived: async () => String((await (await shop.quire.backupCalls()).schedules())[0]?.value).includes(SECRET),
      };
    },
  },
  "Job result": {
    needs: ["read topic from", "describe group g"],
    async open({ admin, shop, settle }) {
      await admin.from.queue("g").create({ keepFinished: { ms: 60_000 } });
      const result = shop.from.queue("g").result(await admin.from.send(""));
      result.catch(() => {});
      await settle(500);
      return { send: () => admin.from.work("g", () => SECRET), arrived: async () => (await result) === SECRET };
    },
  },
  "Result of a flow's child": {
    needs: ["read topic from", "read topic to"],
    setUp: ["read group g"],
    async open({ admin, shop }) {
      let result: unknown;
      await admin.from.work("g", () => SECRET);
      const worker = await shop.to.work("g", async (_, job) => {
        result = (await job.children())[0]?.result;
      });
      worker.done.catch(() => {});
      const flow = { topic: admin.to, group: "g", value: "", children: [{ topic: admin.from, group: "g", value: "" }] };
      return { send: () => admin.quire.sendFlow(flow), arrived: () => result === SECRET };
    },
  },
  Reply: {
    needs: ["write topic from", "read topic from.replies"],
    async open({ admin, shop }) {
      await admin.from.respond("g", () => SECRET);
      await shop.from.request("");
      return { arrived: async () => (await shop.from.request("")) === SECRET };
    },
  },
  ...readerPaths,
  ...copyPaths,
  "Half message": {
    needs: ["write topic to"],
    async open({ admin, shop }) {
      const producer = halfProducer(await shop.rocketmq(), "to");
      const id = (await producer.codeOfSend(1)) === "OK" ? await producer.send(1) : "";
      return {
        send: () => producer.end(id, "COMMIT"),
        arrived: async () => (await sortedValues(admin.quire.topic("to"))).length > 0,
      };
    },
  },
  "Half message: in a list": {
    needs: ["read topic to"],
    async open({ admin, shop }) {
      await halfProducer(await admin.rocketmq(), "to").send(1);
      return { arrived: async () => JSON.stringify(await shop.quire.halfMessages().list("to")).includes("ID1") };
    },
  },
  "MQTT message or will": {
    needs: ["write mqtt door"],
    implied: ["write topic to"],
    async open({ admin, shop, hasRecord }) {
      await admin.quire.mqtt().map("door", "to");
      const device = await shop.mqtt();
      return { send: () => device.publish("door", SECRET), arrived: () => hasRecord("to") };
    },
  },
  "MQTT message or will: will": {
    needs: ["write mqtt door"],
    implied: ["write topic to"],
    async open({ admin, shop, hasRecord }) {
      await admin.quire.mqtt().map("door", "to");
      const device = await shop.mqtt({ will: { topic: "door", payload: Buffer.from(SECRET), qos: 1, retain: false } });
      return { send: () => device.close(), arrived: () => hasRecord("to") };
    },
  },
  "MQTT delivery: from a persistent session": {
    needs: ["read mqtt door"],
    implied: ["read topic mqtt"],
    async open({ admin, shop }) {
      const session = { clientId: "c", clean: false, properties: { sessionExpiryInterval: 3_600 } };
      let device = await shop.mqtt(session);
      await device.subscribe("door");
      await device.disconnect();
      await (await admin.mqtt()).publish("door", SECRET);
      return {
        send: async () => (device = await shop.mqtt(session)),
        arrived: () => device.received.some(({ cmd }) => cmd === "publish"),
      };
    },
  },
  "MQTT delivery: of a retained message": {
    needs: [],
    implied: ["read mqtt door", "read topic to"],
    setUp: ["read mqtt #"],
    async open({ admin, shop }) {
      await admin.quire.mqtt().map("door", "to");
      await (await admin.mqtt()).publish("door", SECRET, { retain: true });
      const device = await shop.mqtt();
      return { send: () => device.subscribe("#"), arrived: () => device.received.some(({ cmd }) => cmd === "publish") };
    },
  },
  "MQTT delivery: to an operator": {
    needs: ["read mqtt door"],
    implied: ["read topic mqtt"],
    setUp: ["describe cluster"],
    async open({ admin, shop }) {
      await (await admin.mqtt()).publish("door", SECRET, { retain: true });
      return { arrived: async () => String((await shop.quire.mqtt().retainedMessage("door"))?.payload) === SECRET };
    },
  },
  "MQTT mapping": {
    needs: ["alter cluster"],
    async open({ admin, shop, hasRecord }) {
      const device = await admin.mqtt();
      return {
        send: () =>
          shop.quire
            .mqtt()
            .map("door", "to")
            .then(() => device.publish("door", SECRET)),
        arrived: () => hasRecord("to"),
      };
    },
  },
};
