/** The data behind the denials of AMQP. */
import type { AmqpDeclarations } from "../../../../../src/protocols/amqp/client/amqp-description.ts";
import { createTopic, TOPIC_DOORS } from "../../../../simulation/run/permissions/grpc-repertoire.ts";
import {
  type Data,
  type Door,
  NO_NAMES,
  type Scene,
  type Trial,
} from "../../../../simulation/run/permissions/repertoire.ts";

const OF_QUEUE = ["queue VHOST:QUEUE", "topic TOPIC"];
const QUEUE_DOORS: readonly Door[] = [
  "queue read",
  "queue written",
  "queue emptied",
  "exchange written",
  "dead letter written",
];
const POLICY_DOORS: readonly Door[] = ["policy changed", "policy emptied", "policy destroyed"];

const READ = ["read queue VHOST:QUEUE"];

type Declaration = Omit<AmqpDeclarations["queue"], "name">;

async function createVhost({ operator, name }: Trial): Promise<string> {
  await operator.amqp().declare("vhost", { name });
  return name;
}

/** Only the queues of the virtual host `/` have topics of their own names. */
const drawVhost = async (trial: Trial): Promise<string> =>
  trial.life.random.oneIn(2) ? "/" : await createVhost(trial);

/** Declares a queue, and binds it to an exchange. */
export async function createQueue(
  trial: Trial,
  declaration: Declaration,
  { exchange = trial.name, key = "key" } = {},
): Promise<Data> {
  const { name } = trial;
  const { vhost = "/" } = declaration;
  const amqp = trial.operator.amqp();
  await amqp.declare("queue", { ...declaration, name });
  trial.atEnd(() => amqp.delete("queue", { vhost, name }));
  if (exchange === name) await amqp.declare("exchange", { vhost, name });
  await amqp.declare("binding", { vhost, source: exchange, destination: name, routingKey: key });
  const { topic = "", group = "" } = (await amqp.describe("queue", { vhost, name })).object;
  const isIntact = async (): Promise<boolean> => {
    const { policy, incomingTotal } = await amqp.describe("queue", { vhost, name });
    return incomingTotal > 0 && (trial.effect !== "changed" || policy === undefined);
  };
  const guards =
    trial.effect === "written" && trial.door !== "queue written" ? [...OF_QUEUE, "exchange VHOST:EXCHANGE"] : OF_QUEUE;
  return { ...NO_NAMES, vhost, queue: name, exchange, key, topic, group, guards, isIntact };
}

export const amqpScenes: Readonly<Record<string, Scene>> = {
  "an AMQP queue": {
    doors: [
      ...QUEUE_DOORS,
      ...POLICY_DOORS,
      ...TOPIC_DOORS,
      "queue changed",
      "queue destroyed",
      "group changed",
      "group emptied",
    ],
    uses: (door) =>
      ({ "topic destroyed": ["delete queue VHOST:QUEUE"], "topic emptied": READ, "group emptied": READ })[
        door as string
      ] ?? [],
    async create(trial) {
      const type = trial.life.random.oneIn(2) ? "classic" : "quorum";
      return await createQueue(trial, { vhost: await drawVhost(trial), arguments: { "x-queue-type": type } });
    },
  },
  "an auto-delete queue in a virtual host of its own": {
    doors: ["queue emptied", "queue destroyed", "vhost destroyed"],
    create: async (trial) => createQueue(trial, { vhost: await createVhost(trial), autoDelete: true }),
  },
  "a queue on an adopted topic": {
    doors: QUEUE_DOORS,
    uses: (door) => (door.endsWith("written") ? ["write topic TOPIC"] : ["read topic TOPIC", "read group GROUP"]),
    create: async (trial) =>
      createQueue(trial, { arguments: { "x-quire-topic": await createTopic(trial, `${trial.name}-adopted`) } }),
  },
  "a queue that is declared later": {
    doors: ["policy emptied", "policy destroyed"],
    async create({ name, operator }) {
      const createLater = async (): Promise<void> => {
        await operator.amqp().declare("queue", { name });
        await operator.amqp().publish({ routingKey: name, body: "" });
      };
      return { ...NO_NAMES, queue: name, topic: name, group: "amqp", guards: OF_QUEUE, createLater };
    },
  },
  "the messages of an exchange": {
    doors: ["exchange read"],
    async create(trial) {
      const at = { vhost: await drawVhost(trial), exchange: trial.name };
      const amqp = trial.operator.amqp();
      await amqp.declare("exchange", { vhost: at.vhost, name: at.exchange });
      const plant = (body: string) => amqp.publish({ ...at, routingKey: "key", body });
      return { ...NO_NAMES, ...at, key: "key", guards: ["exchange VHOST:EXCHANGE"], plant };
    },
  },
  "the dead letters of an AMQP queue": {
    doors: ["exchange read"],
    async create(trial) {
      const { name, operator } = trial;
      const dying = {
        "x-message-ttl": 0,
        "x-dead-letter-exchange": `${name}-dead`,
        "x-dead-letter-routing-key": "key",
      };
      const data = await createQueue(trial, { vhost: await drawVhost(trial), arguments: dying });
      await operator.amqp().declare("exchange", { vhost: data.vhost, name: `${name}-dead` });
      const plant = (body: string) => operator.amqp().publish({ vhost: data.vhost, routingKey: name, body });
      return { ...data, exchange: `${name}-dead`, guards: [...OF_QUEUE, "exchange VHOST:EXCHANGE"], plant };
    },
  },
};
