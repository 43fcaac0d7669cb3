import type { Difference } from "../../support/finder/difference.ts";
import { anyOf, codes, field, inStep, isEmpty } from "./covers.ts";
import type { Step } from "./step.ts";

export const GROUP_DIFFERENCES: readonly Difference<Step>[] = [
  {
    area: "Groups",
    inQuire: "A member of a group that does not exist gets UNKNOWN_MEMBER_ID.",
    reason: "Every client joins again after this code.",
    covers: codes(
      "OffsetCommit|ConsumerGroupHeartbeat",
      ["GROUP_ID_NOT_FOUND", "ILLEGAL_GENERATION"],
      ["UNKNOWN_MEMBER_ID"],
    ),
  },
  {
    area: "Groups",
    inQuire: "A group id or transactional id has at most 1,024 bytes. An empty transactional id has no coordinator.",
    reason: "A coordinator's memory is bounded.",
    covers: anyOf(
      inStep(/"§x{1014}"/, field("\\w+", "\\w*[eE]rrorCode")),
      inStep(/"key":"",/, codes("FindCoordinator", ["NONE"], ["INVALID_REQUEST"])),
    ),
    diverges: true,
  },
  {
    area: "Groups",
    inQuire: "During a rebalance, the members of a classic group show no assignment.",
    reason: "The former one no longer holds.",
    covers: field("DescribeGroups", "memberAssignment", undefined, ""),
  },
  {
    area: "Groups",
    inQuire:
      "In the new protocol, a member that waits for partitions is asked for a heartbeat every 500 ms. A new epoch " +
      "comes with the member's assignment, even if that is unchanged.",
    reason: "A rebalance then ends sooner.",
    covers: anyOf(
      field("ConsumerGroupHeartbeat", "heartbeatIntervalMs", 5_000, 500),
      (mismatch) =>
        field("ConsumerGroupHeartbeat", "heartbeatIntervalMs", 0)(mismatch) &&
        JSON.stringify(mismatch.answers.quire).includes('"memberEpoch":-'),
      field("ConsumerGroupHeartbeat", "assignment", null),
    ),
  },
  {
    area: "Groups",
    inQuire: "In the new protocol, a member cannot change its instance id.",
    reason: "Two instances could otherwise hold the same partitions.",
  },
  {
    area: "Groups",
    inQuire:
      "In the new protocol, a joining member gets its share at once from a static member that has left for a restart.",
    reason: "That member reads nothing meanwhile.",
    covers: inStep(/"instanceId":"§/, field("ConsumerGroupHeartbeat", "assignment.topicPartitions", isEmpty)),
    diverges: true,
  },
  {
    area: "Groups",
    inQuire: "A member of the new protocol may commit with any version of OffsetCommit.",
    reason: "Its epoch fits into the field of the generation.",
    covers: codes("OffsetCommit", ["UNSUPPORTED_VERSION"], ["NONE", "STALE_MEMBER_EPOCH"]),
    diverges: true,
  },
  {
    area: "Groups",
    inQuire: "A group of the new protocol is never in the state `Assigning`.",
    reason: "The partitions are assigned as soon as the members change.",
    covers: field("ConsumerGroupDescribe|ListGroups", "groupState", "Assigning"),
    diverges: true,
  },
  {
    area: "Groups",
    inQuire: "A refused request creates no group, and a negative offset counts as none.",
    reason: "Neither leaves anything to keep.",
    covers: anyOf(
      field("DescribeGroups", "groupState", "Empty", "Dead"),
      field("ListGroups", "groups", (list: unknown) => JSON.stringify(list).includes('"protocolType":""')),
      codes("DeleteGroups|OffsetDelete", ["NONE"], ["GROUP_ID_NOT_FOUND"]),
      field("OffsetFetch", "topics|partitions", (list: unknown) =>
        JSON.stringify(list).includes('"committedOffset":-'),
      ),
    ),
    diverges: true,
  },
  {
    area: "Groups",
    inQuire:
      "In the new protocol, a static member may repeat its join. A join without a list of partitions, with an empty " +
      "rack or with a blank group id is accepted.",
    reason: "The answer to the first join may have been lost, and the other fields are unambiguous.",
    covers: inStep(
      /"memberEpoch":0/,
      codes("ConsumerGroupHeartbeat", ["UNRELEASED_INSTANCE_ID", "INVALID_REQUEST"], ["NONE"]),
    ),
    diverges: true,
  },
  {
    area: "Share groups",
    inQuire: "A share group has the type `share` only in a list that omits classic groups.",
    reason: "Lag exporters ignore share groups.",
    covers: anyOf(
      field("ListGroups", "groupType", "share", "classic"),
      field("ListGroups", "protocolType", "share", "consumer"),
    ),
  },
  {
    area: "Share groups",
    inQuire: "A fetch response also lists the partitions without records.",
    reason: "Clients ignore them.",
    covers: field("ShareFetch", "responses", isEmpty, (list: unknown) => JSON.stringify(list).includes('"records":[]')),
  },
  {
    area: "Share groups",
    inQuire:
      "Acknowledging a record that the member does not hold gets INVALID_RECORD_STATE, also if it is done already.",
    reason: "The member may have lost its lock, and another one may have processed the record too.",
    covers: codes("ShareAcknowledge", ["NONE", "INVALID_REQUEST"], ["INVALID_RECORD_STATE"]),
  },
  {
    area: "Share groups",
    inQuire: "If a member holds only some records of an acknowledgement, those count.",
    reason: "Undoing them would process them again.",
  },
  {
    area: "Groups",
    inQuire:
      "In the new protocol, a commit with an earlier epoch gets STALE_MEMBER_EPOCH if its member has lost a partition since.",
    reason: "Kafka answers so too before its KIP-1251. Clients repeat the commit with their new epoch.",
    covers: codes("OffsetCommit", ["NONE"], ["STALE_MEMBER_EPOCH"]),
    diverges: true,
  },
  {
    area: "Groups",
    inQuire: "A join without protocols gets INCONSISTENT_GROUP_PROTOCOL, also if its member is unknown.",
    reason: "Each of the errors is true.",
    covers: codes("JoinGroup", ["UNKNOWN_MEMBER_ID"], ["INCONSISTENT_GROUP_PROTOCOL"]),
    diverges: true,
  },
];
