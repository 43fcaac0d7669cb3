/** Each subscription has a group of its own, so that it gets all records. */
import assert from "node:assert/strict";
import { Code, messagingService, type Status } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { signedHeaders } from "../../rocketmq/support/signed-headers.ts";
import { type Driver, Refusal, type RefusalKind } from "./driver.ts";
import { GrpcConnection } from "./grpc-connection.ts";
import { subscriptionsByPolling } from "./polling.ts";

const KINDS: Readonly<Record<number, RefusalKind>> = {
  [Code.UNAUTHORIZED]: "unauthenticated",
  [Code.FORBIDDEN]: "denied",
  [Code.MESSAGE_BODY_TOO_LARGE]: "too-large",
  [Code.HA_NOT_AVAILABLE]: "unavailable",
  [Code.TOPIC_NOT_FOUND]: "unavailable",
  [Code.MASTER_PERSISTENCE_TIMEOUT]: "unavailable",
};

function check(status: Status | null): void {
  const { code, message } = status ?? assert.fail("a response has a status");
  if (code !== Code.OK) throw new Refusal(KINDS[code] ?? assert.fail(`${code}: ${message}`), message);
}

let ids = 0;

export const rocketmqDriver: Driver = {
  name: "RocketMQ",
  protocol: "rocketmq",
  needsLeader: false,
  usesAccessKeys: true,
  async connect({ credentials, ...options }) {
    const [id, secret = ""] = credentials !== undefined && "token" in credentials ? credentials.token.split(" ") : [];
    const [topic, group] = [{ name: options.topic }, { name: `${options.topic}-${++ids}` }];
    const headers = {
      "x-mq-client-id": group.name,
      ...(id !== undefined && signedHeaders({ id, secret }, Date.now())),
    };
    const connection = await GrpcConnection.open({ ...options, credentials: undefined }, headers);
    const { subscribe } = subscriptionsByPolling(async (_offset, { waits }) => {
      const times = { invisibleDuration: { seconds: 3_600 }, longPollingTimeout: { seconds: waits ? 120 : 0 } };
      const responses = connection.serverStream(messagingService.ReceiveMessage, {
        group,
        messageQueue: { topic },
        batchSize: 1,
        ...times,
      });
      for (;;) {
        const response = await responses.next();
        if (response.content === "message") return [String(response.message.body)];
        if (response.content !== "status") continue;
        if (response.status.code === Code.MESSAGE_NOT_FOUND || response.status.code === Code.TOO_MANY_REQUESTS)
          return [];
        check(response.status);
      }
    });
    return {
      async write(value) {
        const messages = [{ topic, body: Buffer.from(value), systemProperties: { messageId: `M${++ids}` } }];
        check((await connection.call(messagingService.SendMessage, { messages })).status);
      },
      subscribe,
      async subscribeGreedily(records) {
        const subscription = await subscribe();
        // Any of the waiting receives may get a record, so the refused ones come last.
        const outcomes = Promise.allSettled(Array.from({ length: records }, () => subscription.next()));
        const values = outcomes.then((all) => all.flatMap((each) => (each.status === "fulfilled" ? [each.value] : [])));
        return { next: async () => (await values).shift() ?? (await subscription.next()) };
      },
      close: () => connection.close(),
    };
  },
};
