/** Its pulls carry their subscription, so they need no heartbeat. */
import assert from "node:assert/strict";
import { connect } from "node:tls";
import { splitAddress } from "../../../../src/base/address.ts";
import { RequestCode, ResponseCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { ConnectionClosed, RemotingClient } from "../../rocketmq/support/remoting-client.ts";
import { parseMessages, type RawFrame } from "../../rocketmq/support/remoting-frames.ts";
import { type Driver, Refusal, type RefusalKind } from "./driver.ts";
import { subscriptionsByPolling } from "./polling.ts";

const KINDS: Readonly<Record<number, RefusalKind>> = {
  [ResponseCode.MESSAGE_ILLEGAL]: "too-large",
  [ResponseCode.SERVICE_NOT_AVAILABLE]: "unavailable",
  [ResponseCode.TOPIC_NOT_EXIST]: "unavailable",
};
const NOT_REFUSED: readonly number[] = [
  ResponseCode.SUCCESS,
  ResponseCode.PULL_NOT_FOUND,
  ResponseCode.PULL_RETRY_IMMEDIATELY,
];
const PullFlag = { waits: 2, hasSubscription: 4 };

async function checked(answer: Promise<RawFrame>): Promise<RawFrame> {
  const frame = await answer.catch((thrown: unknown) => {
    throw thrown instanceof ConnectionClosed ? new Refusal("closed", thrown.message) : thrown;
  });
  const { code, remark } = frame;
  if (NOT_REFUSED.includes(code)) return frame;
  // The protocol has one code for both.
  if (code === ResponseCode.NO_PERMISSION)
    throw new Refusal(remark.includes("access key") ? "unauthenticated" : "denied", remark);
  throw new Refusal(KINDS[code] ?? assert.fail(`${code}: ${remark}`), remark);
}

export const remotingDriver: Driver = {
  name: "RocketMQ Remoting",
  protocol: "remoting",
  needsLeader: false,
  usesAccessKeys: true,
  async connect({ address, ca, credentials, topic }) {
    const [id, secret = ""] = credentials !== undefined && "token" in credentials ? credentials.token.split(" ") : [];
    const client = new RemotingClient(connect({ ...splitAddress(address), ca }), {
      key: id === undefined ? undefined : { id, secret },
    });
    return {
      write: async (value) => void (await checked(client.send(topic, value))),
      ...subscriptionsByPolling(async (queueOffset, { waits }) => {
        const { body } = await checked(
          client.request(RequestCode.PULL_MESSAGE, {
            ...{ consumerGroup: topic, topic, queueId: 0, queueOffset, maxMsgNums: 1, commitOffset: 0 },
            ...{ subscription: "*", expressionType: "TAG", subVersion: 0, suspendTimeoutMillis: 20_000 },
            sysFlag: PullFlag.hasSubscription | (waits ? PullFlag.waits : 0),
          }),
        );
        return parseMessages(body).map((message) => String(message.body));
      }),
      close: () => client.close(),
    };
  },
};
