import { limits } from "../../base/limits.js";
import type { Position } from "../../core/broker/data-plane-port.js";
import type { TopicSelection } from "../../server/routing/streams/follow/topic-reader.js";
import type { FollowRequest } from "../../wire/generated/messages.js";
import {
  count,
  filterField,
  offsetField,
  partitionNumber,
  positionField,
  rackField,
  refuseField,
  topicName,
} from "../validate.js";

/** In the fields `offsets`, the value that stands for `FollowRequest.start`. */
export const AT_START = -1;

/** @throws QuireError INVALID_FIELD, INVALID_NAME, FEATURE_LEVEL_UNSUPPORTED */
export function parseFollow(request: FollowRequest, featureLevel: number): TopicSelection {
  const topic = topicName(request.topic, "topic");
  count(request.partitions, "partitions", 0, limits.partitionsPerTopic);
  const named = new Set(request.partitions.map((partition, at) => partitionNumber(partition, `partitions[${at}]`)));
  const start: Position =
    request.start?.position === undefined ? { kind: "latest" } : positionField(request.start, "start");
  const starts = new Map<number, Position>();
  for (const [key, offset = AT_START] of Object.entries(request.offsets)) {
    const field = `offsets[${key}]`;
    const partition = partitionNumber(Number(key), field);
    if (named.size > 0 && !named.has(partition))
      refuseField(field, "is for a partition that is not in partitions", "add the partition, or remove the offset");
    starts.set(partition, offset === AT_START ? start : { kind: "offset", offset: offsetField(offset, field) });
  }
  return {
    topic,
    topicId: request.topicId === "" ? undefined : request.topicId,
    partitions: named.size === 0 ? undefined : [...named],
    starts,
    from: resumes(request) ? { kind: "earliest" } : start,
    uncommitted: request.uncommitted,
    filter: filterField(request.filter, "filter", featureLevel),
    rack: rackField(request.rack, "rack"),
  };
}

/** Whether the request has the offsets of all partitions that an earlier stream knew. */
export const resumes = ({ topicId, offsets }: FollowRequest): boolean =>
  topicId !== "" && Object.keys(offsets).length > 0;
