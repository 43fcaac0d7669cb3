import assert from "node:assert/strict";
import { QuireError } from "../../../../src/base/errors.ts";
import { ErrorCode } from "../../../../src/protocols/kafka/protocol/error-codes.ts";
import { FetchClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/fetch.ts";
import { ProduceClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/produce.ts";
import { KafkaConnection } from "../../../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { saslLogin } from "../../../../src/protocols/kafka/tools/wire-client/sasl-login.ts";
import { kafkaBatch, kafkaRecord, recordsOfKafkaBatch } from "../../../support/kafka-records.ts";
import { WAIT_MS_MAX } from "../../../support/until.ts";
import { type Driver, Refusal, type RefusalKind } from "./driver.ts";
import { subscriptionsByPolling } from "./polling.ts";

const KINDS: Readonly<Record<number, RefusalKind>> = {
  [ErrorCode.TOPIC_AUTHORIZATION_FAILED]: "denied",
  [ErrorCode.MESSAGE_TOO_LARGE]: "too-large",
  [ErrorCode.RECORD_LIST_TOO_LARGE]: "too-large",
  [ErrorCode.NOT_LEADER_OR_FOLLOWER]: "unavailable",
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]: "unavailable",
  [ErrorCode.REQUEST_TIMED_OUT]: "unavailable",
};

function check(errorCode: number | undefined): void {
  if (errorCode !== ErrorCode.NONE)
    throw new Refusal(
      KINDS[errorCode ?? -1] ?? assert.fail(`unexpected error code ${errorCode}`),
      `error code ${errorCode}`,
    );
}

function refuse(thrown: unknown): never {
  if (!(thrown instanceof QuireError)) throw thrown;
  if (thrown.reason === "CREDENTIALS_REFUSED") throw new Refusal("unauthenticated", thrown.message);
  throw thrown.reason === "BROKER_UNREACHABLE" || thrown.reason === "CANCELLED"
    ? new Refusal("closed", thrown.message)
    : thrown;
}

export const kafkaDriver: Driver = {
  name: "Kafka",
  protocol: "kafka",
  needsLeader: true,
  async connect({ address, ca, credentials, topic }) {
    const connection = await KafkaConnection.open(address, { tls: { ca }, timeoutMs: WAIT_MS_MAX }).catch(refuse);
    if (credentials !== undefined) {
      const login = "token" in credentials ? { user: "token", password: credentials.token } : credentials;
      await saslLogin(connection, { mechanism: "PLAIN", ...login }).catch(refuse);
    }
    async function fetch(fetchOffset: number, maxWaitMs: number) {
      const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }] }];
      const { responses } = await connection.send(FetchClient, 12, { maxWaitMs, minBytes: 1, topics }).catch(refuse);
      return responses[0]?.partitions[0];
    }
    return {
      async write(value) {
        const topicData = [
          { name: topic, partitionData: [{ index: 0, records: kafkaBatch([kafkaRecord(null, value)]) }] },
        ];
        const { responses } = await connection
          .send(ProduceClient, 11, { acks: -1, timeoutMs: WAIT_MS_MAX, topicData })
          .catch(refuse);
        check(responses[0]?.partitionResponses[0]?.errorCode);
      },
      ...subscriptionsByPolling(async (offset, { waits }) => {
        let fetched = await fetch(offset, waits ? WAIT_MS_MAX : 0);
        // After any change during its wait, a fetch gets this error. The next one gets the exact reason.
        if (fetched?.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) fetched = await fetch(offset, 0);
        check(fetched?.errorCode);
        return fetched?.records?.length ? recordsOfKafkaBatch(fetched.records).map(({ value }) => String(value)) : [];
      }),
      close: () => connection.close(),
    };
  },
};
