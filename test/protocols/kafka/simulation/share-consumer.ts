/** A share consumer with explicit acknowledgements, after `ShareConsumeRequestManager` of the Java client. */
import { ErrorCode } from "../../../../src/protocols/kafka/protocol/error-codes.ts";
import { IncrementalAlterConfigsClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/incremental-alter-configs.ts";
import { ShareFetchClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/share-fetch.ts";
import { ShareGroupHeartbeatClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/share-group-heartbeat.ts";
import type { Reading } from "../../../simulation/checkers/ledger/reading.ts";
import { type Cast, happens, type SocketRoleLife, type Stage } from "../../../simulation/run/stage/stage.ts";
import { Type } from "../listener/share-groups/share-client.ts";
import { decode } from "./fetcher.ts";
import { historyOf, type Seen } from "./kafka-history.ts";
import { BACKOFF_MS, errorCodeOf, SimKafka } from "./sim-kafka.ts";

const GROUP = "kafka-share";
const LOCK_MS = 2_000;
const CONFIGS = {
  "share.auto.offset.reset": "earliest",
  "share.record.lock.duration.ms": LOCK_MS,
  "share.delivery.count.limit": 1_000,
};
const GROUP_RESOURCE = 32;

interface Member {
  readonly kafka: SimKafka;
  readonly memberId: string;
  readonly reading: Reading;
  /** The times at which brokers have confirmed that a record is accepted, by its place. */
  readonly acceptedMs: Map<string, number>;
  assigned: readonly number[];
}

const keyOf = ({ partition, offset }: Seen): string => `${partition}:${offset}`;

export function shareGroup({ ledger }: Stage): Cast {
  const reading = ledger.reading(GROUP, { order: "none", delivery: "at least once", hasDelays: true, hasExpiry: true });
  const acceptedMs = new Map<string, number>();
  let isConfigured = false;
  const withoutQuire = async (life: SocketRoleLife): Promise<void> => {
    using kafka = new SimKafka(life, { clientId: "share-consumer", metadataAgeMs: 300_000 });
    await kafka.untilMetadata();
    isConfigured ||= await configure(kafka);
    if (isConfigured) await belong({ kafka, memberId: life.random.uuid(), reading, acceptedMs, assigned: [] });
  };
  return { readers: { [`${GROUP}1`]: { withoutQuire }, [`${GROUP}2`]: { withoutQuire } } };
}

async function configure(kafka: SimKafka): Promise<boolean> {
  const configs = Object.entries(CONFIGS).map(([name, value]) => ({ name, value: String(value), configOperation: 0 }));
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName: GROUP, configs }];
  return (await kafka.toAny(IncrementalAlterConfigsClient, { resources }))?.responses[0]?.errorCode === ErrorCode.NONE;
}

/** Sends heartbeats, and keeps a session with each leader. It ends by closing its connections. */
async function belong(member: Member): Promise<void> {
  const { kafka, memberId } = member;
  const { life } = kafka;
  const sessions = new Set<number>();
  for (let memberEpoch = 0; life.isOn() && !happens(life, 25); await life.pause(500)) {
    const request = { groupId: GROUP, memberId, memberEpoch, subscribedTopicNames: [kafka.topic] };
    const answer = await kafka.toCoordinator({ key: GROUP }, ShareGroupHeartbeatClient, request, errorCodeOf);
    if (answer !== undefined) memberEpoch = answer.errorCode === ErrorCode.NONE ? answer.memberEpoch : 0;
    if (answer?.assignment) member.assigned = answer.assignment.topicPartitions[0]?.partitions ?? [];
    await kafka.refresh();
    for (const partition of member.assigned) {
      const { leaderId } = kafka.leaderOf(partition);
      if (leaderId < 0 || sessions.has(leaderId)) continue;
      sessions.add(leaderId);
      void runSession(member, leaderId).then(() => sessions.delete(leaderId), life.stage.onViolation);
    }
  }
}

/** The acknowledgements travel with the next fetch, and are dropped with a failed session. */
async function runSession(member: Member, nodeId: number): Promise<void> {
  const { kafka, memberId, reading, acceptedMs } = member;
  const { life, topicId } = kafka;
  let handled: (Seen & { readonly type: number })[] = [];
  let named: readonly number[] = [];
  for (let shareSessionEpoch = 0; kafka.isOpen; shareSessionEpoch++) {
    const led = member.assigned.filter((partition) => kafka.leaderOf(partition).leaderId === nodeId);
    if (led.length === 0) return;
    const partitions = led.map((partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: handled
        .filter(({ partition }) => partition === partitionIndex)
        .toSorted((a, b) => a.offset - b.offset)
        .map(({ offset, type }) => ({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })),
    }));
    const forgottenTopicsData = [{ topicId, partitions: named.filter((partition) => !led.includes(partition)) }];
    named = led;
    const sentMs = kafka.nowMs;
    const session = { groupId: GROUP, memberId, shareSessionEpoch, maxRecords: 20, maxWaitMs: 500 };
    const request = { ...session, topics: [{ topicId, partitions }], forgottenTopicsData };
    const response = await kafka.toBroker(nodeId, ShareFetchClient, request);
    if (response?.errorCode !== ErrorCode.NONE) return;
    const answers = response.responses[0]?.partitions ?? [];
    for (const record of handled) {
      const answer = answers.find(({ partitionIndex }) => partitionIndex === record.partition);
      if (
        record.type === Type.accept &&
        led.includes(record.partition) &&
        answer?.acknowledgeErrorCode === ErrorCode.NONE
      )
        acceptedMs.set(keyOf(record), kafka.nowMs);
    }
    handled = [];
    for (const { partitionIndex, errorCode, records, acquiredRecords } of answers) {
      if (errorCode !== ErrorCode.NONE) kafka.expectRetriable("ShareFetch", errorCode);
      if (acquiredRecords.some(({ deliveryCount }) => deliveryCount > 1))
        life.stage.count("redeliveries in share groups");
      for (const record of decode(records, partitionIndex).records) {
        if ((acceptedMs.get(keyOf(record)) ?? sentMs) < sentMs)
          historyOf(life.stage).complain("an accepted record is not delivered again", life.name, record.value);
        const acquired = acquiredRecords.find(({ lastOffset }) => record.offset <= lastOffset);
        // An earlier delivery may have begun before the expiry, and lost its answer.
        reading.start(record.value, (acquired?.deliveryCount ?? 0) > 1 ? 0 : sentMs);
        const type = happens(life, 10) ? Type.release : Type.accept;
        if (type === Type.accept) reading.finish(record.value);
        handled.push({ ...record, type });
        life.stage.count("records of Kafka share groups");
      }
    }
    if (happens(life, 40)) await life.pause(life.random.between(BACKOFF_MS, 1.5 * LOCK_MS));
  }
}
