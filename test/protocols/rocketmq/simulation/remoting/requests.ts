/** Request and reply on the shared topic. The requester and the replier mostly use different brokers. */
import { RequestCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { BROKER_NAME } from "../../../../../src/protocols/rocketmq/listener/remoting/names.ts";
import { EPOCH_MS } from "../../../../../src/testing/kernel/machine.ts";
import { type Cast, newKey, pace, type SocketRoleLife, type Stage } from "../../../../simulation/run/stage/stage.ts";
import { propertiesText } from "../../support/remoting-frames.ts";
import { tagOf } from "../shared-topic.ts";
import { ClientInstance } from "./client-instance.ts";
import { lifeOf, SharedMessages } from "./shared-topic.ts";

export const REQUESTS = "remoting: requests";
export const REPLIES = "remoting: replies";

export const remotingRequests = (stage: Stage): Cast => ({
  writers: { "remoting-requester": { withoutQuire: (life) => requestAndReply(stage, life) } },
});

/** A reply may get lost. It reaches only its requester, and only once, although the replier repeats some. */
async function requestAndReply(stage: Stage, life: SocketRoleLife): Promise<void> {
  const ledger = new SharedMessages(stage);
  const unanswered = new Set<string>();
  const clientOf = (isRequester: boolean): ClientInstance =>
    new ClientInstance(lifeOf(life, ledger), {
      topics: [stage.topic],
      heartbeat: { producerDataSet: [{ groupName: "Askers" }], consumerDataSet: [] },
      onCommand({ code, body }) {
        if (code !== RequestCode.PUSH_REPLY_MESSAGE_TO_CLIENT) return;
        if (isRequester && unanswered.delete(String(body))) stage.count(REPLIES);
        else ledger.complain("a reply reaches only its requester, and only once", String(body));
      },
    });
  const requester = clientOf(true);
  const replier = clientOf(false);

  const exchange = async (queues: number): Promise<void> => {
    const sent = stage.ledger.begin(newKey(life), "plain", { followsFences: false });
    const id = `R${stage.ledger.byValue.size}`;
    const ids = { CORRELATION_ID: id, REPLY_TO_CLIENT: requester.id, TTL: "3000" };
    const partition = life.random.below(queues);
    const common = { a: "Askers", c: "TBW102", d: 4, f: 0, g: EPOCH_MS + Math.floor(sent.sentMs), h: 0 };
    const properties = propertiesText({ ...ids, UNIQ_KEY: id, TAGS: tagOf(sent) ?? "", __SHARDINGKEY: sent.key });
    unanswered.add(id);
    const answer = await requester.call({
      code: RequestCode.SEND_MESSAGE_V2,
      fields: { ...common, b: stage.topic, e: partition, i: properties },
      body: Buffer.from(sent.value),
    });
    if (answer === undefined) return;
    sent.acknowledge({ partition, offset: Number(answer.fields["queueOffset"]) });
    stage.count(REQUESTS);
    const fields = {
      ...common,
      b: `${BROKER_NAME}_REPLY_TOPIC`,
      e: 0,
      i: propertiesText({ ...ids, MSG_TYPE: "reply" }),
    };
    for (let left = life.random.oneIn(3) ? 2 : 1; left > 0; left--)
      await replier.call({ code: RequestCode.SEND_REPLY_MESSAGE_V2, fields, body: Buffer.from(id) });
  };

  for (await Promise.all([requester.start(), replier.start()]); life.isOn(); await pace(life, 400)) {
    const queues = requester.queues.get(stage.topic);
    if (queues !== undefined) await exchange(queues);
  }
  requester.stop();
  replier.stop();
}
