/** The Remoting clients of the shared topic in a mixed run. */
import { RequestCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { ROCKETMQ_REMOTING } from "../../../../../src/protocols/rocketmq/model/rocketmq-settings.ts";
import { EPOCH_MS } from "../../../../../src/testing/kernel/machine.ts";
import type { Reading } from "../../../../simulation/checkers/ledger/reading.ts";
import type { FeatureContext } from "../../../../simulation/run/mix/feature.ts";
import {
  type Cast,
  complainOf,
  drawKey,
  newKey,
  notForMqtt,
  pace,
  type Role,
  type SocketRoleLife,
  type Stage,
} from "../../../../simulation/run/stage/stage.ts";
import { propertiesText, type RawMessage } from "../../support/remoting-frames.ts";
import type { Sent } from "../rocketmq-history.ts";
import { drawFilter, tagOf } from "../shared-topic.ts";
import { ClientInstance } from "./client-instance.ts";
import type { OffsetFile } from "./pulled-queue.ts";
import { Consumer, consume } from "./remoting-consumer.ts";
import { RemotingLedger } from "./remoting-ledger.ts";
import type { RemotingLife } from "./remoting-life.ts";
import { LEVEL_MS, RETRIES_MAX, type RemotingGroup, scaleBrokerTimes } from "./remoting-plan.ts";

/** Leaves the checks of messages to the ledger of the shared topic. The locks are still checked. */
export class SharedMessages extends RemotingLedger {
  readonly #stage: Stage;
  readonly #reading: Reading | undefined;

  constructor(stage: Stage, reading?: Reading) {
    super({ now: () => stage.world.nowMs, slackMs: 0, complain: complainOf(stage, "RocketMQ Remoting") });
    this.#stage = stage;
    this.#reading = reading;
    scaleBrokerTimes();
  }

  override pulled({ kind }: RemotingGroup, { body }: RawMessage, isRetry: boolean): Sent {
    const figure = kind === "broadcast" ? kind : kind === "lite" ? "pulled" : "pushed";
    this.#stage.count(`remoting: ${isRetry ? "retries" : figure}`);
    return { id: String(body), tag: "", sentMs: 0 };
  }

  override handledInOrder(group: RemotingGroup, sent: Sent): void {
    this.handled(group, sent);
  }

  override handled(_: RemotingGroup, { id }: Sent): void {
    this.#reading?.take(id);
  }

  /** The last failure makes a dead letter, which ends the message for its group. */
  override sendingBack(group: RemotingGroup, sent: Sent, { reconsumeTimes }: RawMessage): () => void {
    if (reconsumeTimes >= RETRIES_MAX) this.handled(group, sent);
    return () => {};
  }
}

export function lifeOf(life: SocketRoleLife, ledger: RemotingLedger): RemotingLife {
  const { world, brokers } = life.stage;
  const run = {
    ledger,
    get phase() {
      return life.stage.areFaultsOver ? ("calm" as const) : ("faults" as const);
    },
    get nameServers() {
      return brokers.flatMap(({ isOff, machine }) => (isOff ? [] : `${machine.name}:${ROCKETMQ_REMOTING.usualPort}`));
    },
  };
  return { ...life, run, now: () => world.nowMs, detach: (work) => void work.catch((error) => world.fail(error)) };
}

function drawGroup(stage: Stage, context: FeatureContext, traits: Pick<RemotingGroup, "name" | "kind">) {
  const { expression, wants } = drawFilter(context);
  const group: RemotingGroup = {
    ...traits,
    topic: stage.topic,
    // The default of the clients.
    from: context.random.oneIn(3) ? "FIRST" : "LAST",
    filter: { expressionType: "TAG", subString: expression },
    wants: () => true,
  };
  const order = traits.kind === "concurrent" ? "none" : "key";
  return { group, guarantee: { order, delivery: "at least once", wants } as const };
}

/** Chooses the queue from the key and its cached route, like `SelectMessageQueueByHash`, and repeats no send. */
export function remotingProducer(stage: Stage): Cast {
  const send = async (life: SocketRoleLife, client: ClientInstance): Promise<void> => {
    const queues = client.queues.get(stage.topic);
    if (queues === undefined) return;
    const isDelayed = life.random.oneIn(6);
    const sent = isDelayed
      ? stage.ledger.begin(notForMqtt(newKey(life)), "delayed", {
          followsFences: false,
          delayMs: LEVEL_MS,
          delaysAll: true,
        })
      : stage.ledger.begin(drawKey(life), "plain", { followsFences: false });
    const properties = propertiesText({
      UNIQ_KEY: `M${stage.ledger.byValue.size}`,
      TAGS: tagOf(sent) ?? "",
      ...(isDelayed ? { DELAY: "1" } : { __SHARDINGKEY: sent.key }),
    });
    const partition = Number(/(\d)\D*$/.exec(sent.key)?.[1]) % queues;
    const route = { a: "Senders", b: stage.topic, c: "TBW102", d: 4, e: partition };
    const fields = { ...route, f: 0, g: EPOCH_MS + Math.floor(sent.sentMs), h: 0, i: properties };
    const answer = await client.call({ code: RequestCode.SEND_MESSAGE_V2, fields, body: Buffer.from(sent.value) });
    if (answer === undefined) return;
    sent.acknowledge(isDelayed ? undefined : { partition, offset: Number(answer.fields["queueOffset"]) });
    stage.count("remoting: sends");
  };
  const produce = async (life: SocketRoleLife): Promise<void> => {
    const client = new ClientInstance(lifeOf(life, new SharedMessages(stage)), {
      topics: [stage.topic],
      heartbeat: { producerDataSet: [{ groupName: "Senders" }], consumerDataSet: [] },
      onCommand: () => {},
    });
    for (await client.start(); life.isOn(); await pace(life, 200)) await send(life, client);
    client.stop();
  };
  return { writers: { "remoting-producer": { withoutQuire: produce } } };
}

/** Two push consumers, mostly orderly ones. The queues are young, so the group reads them from their beginning. */
export function pushGroup(stage: Stage, context: FeatureContext): Cast {
  const kind = context.random.oneIn(4) ? "concurrent" : "orderly";
  const { group, guarantee } = drawGroup(stage, context, { name: "Pushed", kind });
  const messages = new SharedMessages(stage, stage.ledger.reading(`the ${kind} Remoting group`, guarantee));
  const member: Role = { withoutQuire: (life) => consume(lifeOf(life, messages), group) };
  return { readers: { "remoting-member1": member, "remoting-member2": member } };
}

/** A broadcasting consumer keeps its offsets in a file, and asks for the end of each queue that the file lacks. */
export function broadcaster(stage: Stage, context: FeatureContext): Cast {
  const { group, guarantee } = drawGroup(stage, context, { name: "Broadcast", kind: "broadcast" });
  const reading = stage.ledger.reading("the broadcasting Remoting consumer", guarantee);
  const beginAtEnd = (): void => reading.beginsAtEnd({ mayGetOlder: true });
  const file: OffsetFile = { offsets: new Map(), onUncertainStart: beginAtEnd };
  if (group.from === "LAST") beginAtEnd();
  const messages = new SharedMessages(stage, reading);
  /** It has begun when its file has the partitions that the topic had before any growth. */
  const noteStart = (): void => {
    const topic = stage.brokers.map(({ routing }) => routing?.view.topic(stage.topic)).find(Boolean);
    const roots = topic?.growths?.[0]?.from ?? topic?.partitions ?? Number.POSITIVE_INFINITY;
    if ([...file.offsets.keys()].filter((queueId) => queueId < roots).length === roots) reading.hasBegun();
  };
  const listen = (life: SocketRoleLife): Promise<void> => {
    life.process.clock.every(250, noteStart);
    return consume(lifeOf(life, messages), group, file);
  };
  return { readers: { "remoting-listener": { withoutQuire: listen } } };
}

/** A lite pull consumer that never commits. Each of its processes has a new group, and reads the whole topic. */
export function litePuller(stage: Stage, context: FeatureContext): Cast {
  const { group, guarantee } = drawGroup(stage, context, { name: "Lite", kind: "lite" });
  const poll = async (life: SocketRoleLife): Promise<void> => {
    const messages = new SharedMessages(stage, stage.ledger.reading("the Remoting pull consumer", guarantee));
    await life.pause(life.random.between(0, 5_000));
    await new Consumer(lifeOf(life, messages), { ...group, name: `${group.name}${life.number}` }).start();
    while (life.isOn()) await life.pause(10_000);
  };
  return { readers: { "remoting-puller": { withoutQuire: poll } } };
}
