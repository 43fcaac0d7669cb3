import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../../../src/base/ports.ts";
import { describeGroup } from "../../../../../src/protocols/kafka/listener/consumer-groups/describe-api.ts";
import { answerHeartbeat } from "../../../../../src/protocols/kafka/listener/consumer-groups/heartbeat-api.ts";
import { TopicPatterns } from "../../../../../src/protocols/kafka/listener/consumer-groups/topic-patterns.ts";
import type { KafkaCall } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { ChildWaits } from "../../../../../src/protocols/kafka/state/groups/child-waits.ts";
import { ConsumerMembership } from "../../../../../src/protocols/kafka/state/groups/consumer/consumer-membership.ts";
import type { MembershipHost } from "../../../../../src/protocols/kafka/state/groups/membership.ts";
import type { Routing } from "../../../../../src/server/routing/routing.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import { immediateLane } from "../../../../support/immediate-lane.ts";
import { defaultKafkaGroupSettings, withoutOffsets } from "../../state/groups/attach-groups.ts";
import { TestGroup } from "../../state/groups/consumer/test-group.ts";

/** A call of a user who may do everything with these topics and groups. */
function callOf(principal: string, ...names: string[]): KafkaCall {
  const permissions = { allows: ({ name }: { name: string }) => names.includes(name) };
  const may = async (_operation: string, _resource: string, name: string): Promise<boolean> => names.includes(name);
  return {
    version: 1,
    clientId: "",
    caller: { principal, address: "127.0.0.1:1" },
    permissions,
    may,
  } as unknown as KafkaCall;
}

test("members and descriptions reveal only the groups and topics that their users may see", async () => {
  const { topics } = new TestGroup().setTopic("open", 1).setTopic("secret", 1);
  const view = { topic: (name: string) => topics.get(name), topics: () => [...topics.values()] };
  const clock = new FakeClock();
  const host = {
    view,
    clock,
    waits: new ChildWaits({ ...withoutOffsets, view: view as never, clock }),
    lane: immediateLane,
    logger: silentLogger,
    settings: defaultKafkaGroupSettings,
    save: async () => undefined,
    checkRoom() {},
  };
  const membership = new ConsumerMembership(host as unknown as MembershipHost, undefined);
  const routing = {
    view,
    dataPlane: { parts: { get: () => ({ of: () => ({ open: () => membership, membership: () => membership }) }) } },
  } as unknown as Routing;
  const fields = {
    groupId: "g",
    memberEpoch: 0,
    rebalanceTimeoutMs: 1,
    instanceId: null,
    rackId: null,
    serverAssignor: null,
    topicPartitions: [],
  };
  const join = (call: KafkaCall, subscribedTopicNames: string[], subscribedTopicRegex: string | null = null) =>
    answerHeartbeat(
      routing,
      new TopicPatterns(),
      { ...fields, memberId: call.caller.principal ?? "", subscribedTopicNames, subscribedTopicRegex },
      call,
    );
  const guest = callOf("guest", "g", "open");
  assert.equal((await join(callOf("stranger", "open"), ["open"])).errorCode, ErrorCode.GROUP_AUTHORIZATION_FAILED);
  assert.equal((await join(guest, ["secret"])).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  assert.deepEqual((await join(guest, [], ".*")).assignment?.topicPartitions, [{ topicId: "open", partitions: [0] }]);
  assert.equal((await describeGroup(routing, "g", guest)).members?.length, 1);
  await join(callOf("root", "g", "secret"), ["secret"]);
  assert.equal((await describeGroup(routing, "g", guest)).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  assert.equal((await describeGroup(routing, "g", callOf("stranger"))).errorCode, ErrorCode.GROUP_AUTHORIZATION_FAILED);
});
