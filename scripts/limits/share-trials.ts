/** The limits of Kafka's share groups. No client library for Node has share consumers, so this uses the wire client. */
import assert from "node:assert/strict";
import { systemClock } from "../../src/base/system-ports.ts";
import {
  SESSIONS_MAX,
  SESSIONS_PER_CONNECTION_MAX,
} from "../../src/protocols/kafka/listener/share-groups/share-sessions.ts";
import { ShareAcknowledgeClient } from "../../src/protocols/kafka/tools/wire-client/generated/share-acknowledge.ts";
import { ShareFetchClient } from "../../src/protocols/kafka/tools/wire-client/generated/share-fetch.ts";
import { ShareGroupHeartbeatClient } from "../../src/protocols/kafka/tools/wire-client/generated/share-group-heartbeat.ts";
import { atCoordinator } from "../../src/protocols/kafka/tools/wire-client/group-offsets.ts";
import { type KafkaAccess, KafkaBrokers } from "../../src/protocols/kafka/tools/wire-client/kafka-brokers.ts";
import { KafkaCluster } from "../../src/protocols/kafka/tools/wire-client/kafka-cluster.ts";
import { succeeded } from "../../src/protocols/kafka/tools/wire-client/kafka-error.ts";
import { forEachNumber } from "../bench/scenario.ts";
import { AT_ONCE, numbersBelow, type Trials } from "./trial.ts";

/** It has one partition, so all sessions are on one broker. */
const TOPIC = "shared-by-sessions";
const MEMBERS_PER_GROUP = 1_000;
const ACCEPT = 1;

interface Member {
  readonly groupId: string;
  readonly memberId: string;
}

function join(kafka: KafkaCluster, member: Member): Promise<unknown> {
  const request = { ...member, memberEpoch: 0, subscribedTopicNames: [TOPIC] };
  const send = (address: string) => kafka.brokers.send(address, ShareGroupHeartbeatClient, request);
  return kafka.retrying(async () => succeeded("joining", await atCoordinator(kafka, member.groupId, send)));
}

/** Opens a session, accepts one record in it, and returns the record's offset. The session stays open. */
async function acceptOne(kafka: KafkaCluster, connection: KafkaBrokers, member: Member): Promise<number> {
  const topicId = kafka.topics.get(TOPIC)?.topicId ?? assert.fail("the topic is unknown");
  const topics = [{ topicId, partitions: [{ partitionIndex: 0 }] }];
  const request = { ...member, shareSessionEpoch: 0, maxRecords: 1, maxWaitMs: 1_000, topics };
  for (;;) {
    const leader = kafka.leaderOf({ topic: TOPIC, partition: 0 });
    const { responses } = succeeded("fetching", await connection.send(leader, ShareFetchClient, request));
    const fetched = responses[0]?.partitions[0];
    const offset = fetched && succeeded("fetching", fetched).acquiredRecords[0]?.firstOffset;
    if (offset === undefined) continue;
    const acknowledgementBatches = [{ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [ACCEPT] }];
    const response = await connection.send(leader, ShareAcknowledgeClient, {
      ...member,
      shareSessionEpoch: 1,
      topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }],
    });
    succeeded("accepting", succeeded("accepting", response).responses[0]?.partitions[0] ?? assert.fail("no answer"));
    return offset;
  }
}

export const SHARE_TRIALS: Trials = {
  "kafka-share-sessions": {
    limit: SESSIONS_MAX,
    populate({ quire, local }, count) {
      const topic = quire.topic<number>(TOPIC);
      const groups = Math.ceil(count / MEMBERS_PER_GROUP);
      const groupOf = (at: number): string => `sharers-${at % groups}`;
      const accepted = new Set<string>();
      const accessOf = (): KafkaAccess => ({
        ...{ brokers: [...local.listenerAddresses("kafka")], tls: undefined, login: undefined },
        ...{ clientId: "limits", timeoutMs: 120_000, clock: systemClock },
      });
      const memberOf = (at: number): Member => ({ groupId: groupOf(at), memberId: `member-${at}` });
      const sendAndConnect = async (records: number): Promise<KafkaCluster> => {
        const kafka = new KafkaCluster(accessOf());
        await topic.sendAll(numbersBelow(records));
        await kafka.refresh();
        return kafka;
      };
      return {
        async create() {
          await topic.create({ partitions: 1 });
          await forEachNumber(groups, AT_ONCE, (at) => topic.queue(groupOf(at)).create());
        },
        async use(round) {
          const kafka = await sendAndConnect(Math.ceil(count / groups));
          await forEachNumber(Math.ceil(count / SESSIONS_PER_CONNECTION_MAX), AT_ONCE, async (number) => {
            const [connection, first] = [new KafkaBrokers(accessOf()), number * SESSIONS_PER_CONNECTION_MAX];
            for (let at = first; at < Math.min(count, first + SESSIONS_PER_CONNECTION_MAX); at++) {
              const member = memberOf(at);
              await join(kafka, member);
              accepted.add(`${member.groupId} ${await kafka.retrying(() => acceptOne(kafka, connection, member))}`);
            }
          });
          assert.equal(accepted.size, count * (round + 1), "no accepted record is delivered again");
        },
        async add(at) {
          const kafka = await sendAndConnect(1);
          await join(kafka, memberOf(at));
          await acceptOne(kafka, new KafkaBrokers(accessOf()), memberOf(at));
        },
      };
    },
  },
};
