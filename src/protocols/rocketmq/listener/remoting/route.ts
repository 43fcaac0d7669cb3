import { topicNotFound } from "../../../../base/refusals.ts";
import { findTopic } from "../route.ts";
import { retryRoute } from "./consume/retry-topics.ts";
import type { Handler } from "./edge.ts";
import { textIn } from "./fields.ts";
import { BROKER_NAME, topicOf } from "./names.ts";
import { isReplyTopic } from "./replies.ts";

/**
 * A producer that finds no route asks for this one, and then sends to four queues that may not exist. Quire creates a
 * missing topic for the first question instead.
 */
const TEMPLATE_TOPIC = "TBW102";
const READ_AND_WRITE = 6;
/** The number of release 4.9.4, from which RocketMQ answers in standard JSON. */
const STANDARD_JSON_VERSION = 401;

/**
 * Announces one broker, which is this one, with a queue for each partition. Every user gets both permissions, because
 * the refusal of a send or a pull names the missing rule.
 */
export const getRoute: Handler = async (edge, command, call) => {
  const clientTopic = textIn(command, "topic");
  if (clientTopic === TEMPLATE_TOPIC) throw topicNotFound(clientTopic);
  const topic = topicOf(clientTopic);
  const partitions =
    isReplyTopic(clientTopic) && edge.routing.view.topic(topic) === undefined
      ? 1
      : ((await retryRoute(edge, topic, call)) ?? (await findTopic(edge, topic, call)).partitions);
  const route = JSON.stringify({
    brokerDatas: [
      { brokerAddrs: { 0: edge.address }, brokerName: BROKER_NAME, cluster: BROKER_NAME, enableActingMaster: false },
    ],
    filterServerTable: {},
    queueDatas: [
      {
        brokerName: BROKER_NAME,
        perm: READ_AND_WRITE,
        readQueueNums: partitions,
        topicSysFlag: 0,
        writeQueueNums: partitions,
      },
    ],
  });
  const isStandard = command.version >= STANDARD_JSON_VERSION || command.fields["acceptStandardJsonOnly"] === "true";
  // Older clients know only fastjson's dialect, in which a numeric key has no quotes.
  return { body: Buffer.from(isStandard ? route : route.replace('{"0":', "{0:")) };
};
