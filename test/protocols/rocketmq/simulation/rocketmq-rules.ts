/**
 * The retry and dead-letter topics of RocketMQ, and the ways of both its protocols. Neither looks messages up by id or
 * key.
 */
import { protoTimeOf } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import {
  awaitMark,
  createTopic,
  DERIVED_DOORS,
  deadLettersOf,
} from "../../../simulation/run/permissions/grpc-repertoire.ts";
import {
  type Data,
  NO_NAMES,
  type Scene,
  type Trial,
  type Way,
} from "../../../simulation/run/permissions/repertoire.ts";
import { rulesFeature } from "../../../simulation/run/permissions/rules-feature.ts";
import { anyHost, CALL_MS, socketOf, type Visitor } from "../../../simulation/run/permissions/visitor.ts";
import { RawClient } from "../support/raw-client.ts";
import { RemotingClient } from "../support/remoting-client.ts";
import { pullFrom, sendBack, subscribe } from "../support/remoting-pulls.ts";
import { signedHeaders } from "../support/signed-headers.ts";

const REMOTING_PORT = 9876;
const NO_RETRY = -1;

const inClient = (name: string): string => name.replace(/^(RETRY|DLQ)\./, "%$1%").replaceAll(".", "%");

const remoting = (user: Visitor): Promise<RemotingClient> =>
  user.keep(
    "remoting",
    async () => new RemotingClient(socketOf(user.trial, REMOTING_PORT), { key: user.credentials.accessKey }),
  );

function grpc(trial: Trial, key?: Visitor["credentials"]["accessKey"]): RawClient {
  const { stage, process } = trial.life;
  const channel = stage.network.portsOf(process).dial(`${anyHost(trial)}:8081`, {});
  trial.atEnd(() => channel.close());
  return new RawClient(channel, process.clock, key && { headers: signedHeaders(key, process.clock.wallMs()) });
}

async function receive(client: RawClient, topic: string, group: string) {
  const names = { group: { name: group }, topic: { name: inClient(topic).replace("%RETRY", "RETRY") } };
  const times = { invisibleDuration: protoTimeOf(1_000), longPollingTimeout: protoTimeOf(300) };
  const request = { group: names.group, messageQueue: { topic: names.topic }, batchSize: 32, ...times };
  const { messages, status } = await client.receive(request, { timeoutMs: CALL_MS });
  return { names, messages, status };
}

/** Returns the topic to which a Remoting consumer returns the messages of another topic. */
async function failedMessages(trial: Trial, prefix: "RETRY" | "DLQ"): Promise<Data> {
  const { name: group, operator } = trial;
  const source = await createTopic(trial, trial.name);
  const topic = `${prefix}.${group}`;
  const join = async (): Promise<RemotingClient> => {
    const client = new RemotingClient(socketOf(trial, REMOTING_PORT));
    const { code, remark } = await subscribe(client, group, { topic: source });
    if (code !== 0) throw new Error(remark);
    return client;
  };
  const plant = async (mark: string): Promise<void> => {
    const client = await join();
    const { offset } = await operator.topic(source).send(mark);
    const [message] = (await pullFrom(client, source, offset, { group, waitMs: 1_000 })).messages;
    // The Java client sends the message itself after a failed request.
    if (prefix === "RETRY" && trial.life.random.oneIn(2))
      await client.send(inClient(topic), mark, { properties: { RETRY_TOPIC: source } });
    else await sendBack(client, group, message, { delayLevel: prefix === "DLQ" ? NO_RETRY : 1 });
    await awaitMark(trial, topic, mark);
  };
  await join();
  return { ...NO_NAMES, topic, key: group, guards: ["topic TOPIC", `topic ${source}`], plant };
}

const scenes: Readonly<Record<string, Scene>> = {
  "the retries of a Remoting group": {
    doors: [...DERIVED_DOORS, "retries read"],
    create: (trial) => failedMessages(trial, "RETRY"),
  },
  "the dead letters of a Remoting group": { doors: DERIVED_DOORS, create: (trial) => failedMessages(trial, "DLQ") },
  "the dead letters of a RocketMQ group": {
    doors: DERIVED_DOORS,
    async create(trial) {
      const source = await createTopic(trial, trial.name);
      await receive(grpc(trial), source, source);
      return await deadLettersOf(trial, source, source);
    },
  },
};

const pull = async (user: Visitor, topic: string, group: string): Promise<string> => {
  const { bodies, remark } = await pullFrom(await remoting(user), inClient(topic), 0, { group });
  return bodies.join() + remark;
};

const send = (properties: Readonly<Record<string, string>>): Way => ({
  doors: ["topic written"],
  needs: ["write topic TOPIC"],
  signs: true,
  open: async (user, { topic }) => (await remoting(user)).route(inClient(topic)),
  act: async (user, { topic }) =>
    (await (await remoting(user)).send(inClient(topic), user.mark, { properties })).remark,
});

const ways: Readonly<Record<string, Way>> = {
  "pull as another group": {
    doors: ["topic read"],
    needs: ["read topic TOPIC", "read group OWN"],
    signs: true,
    open: (user, { topic }) => pull(user, topic, user.name),
    act: (user, { topic }) => pull(user, topic, user.name),
  },
  "pull as the group": {
    doors: ["retries read"],
    needs: ["read group KEY"],
    uses: ["read topic KEY"],
    signs: true,
    act: (user, { topic, key }) => pull(user, topic, key),
  },
  "send with Remoting": send({}),
  "send with a delay level": send({ DELAY: "1" }),
  "receive with RocketMQ": {
    doors: ["topic read"],
    needs: ["read topic TOPIC", "read group OWN"],
    signs: true,
    async act({ trial, credentials, name }, { topic }) {
      const { messages } = await receive(grpc(trial, credentials.accessKey), topic, name);
      return messages.map(({ body }) => body).join();
    },
  },
  "acknowledge in the group with RocketMQ": {
    // RocketMQ refuses the group of an AMQP queue to every user.
    doors: ["plain group emptied"],
    needs: ["read topic TOPIC", "read group GROUP"],
    signs: true,
    async act({ trial, credentials }, { topic, group }) {
      const client = grpc(trial, credentials.accessKey);
      const { names, messages, status } = await receive(client, topic, group);
      if (messages.length === 0) throw new Error(status?.message);
      const entries = messages.map(({ systemProperties: given }) => ({
        messageId: given?.messageId,
        receiptHandle: given?.receiptHandle,
      }));
      await client.call("AckMessage", { ...names, entries }, { timeoutMs: CALL_MS });
    },
  },
  "send with RocketMQ": {
    doors: ["topic written"],
    needs: ["write topic TOPIC"],
    signs: true,
    act({ trial, credentials, mark, name }, { topic }) {
      const messages = [
        { topic: { name: inClient(topic) }, body: Buffer.from(mark), systemProperties: { messageId: name } },
      ];
      return grpc(trial, credentials.accessKey).call("SendMessage", { messages }, { timeoutMs: CALL_MS });
    },
  },
};

export const rocketmqRules = rulesFeature("rocketmq rules", { scenes, ways }, { listeners: ["rocketmq", "remoting"] });
