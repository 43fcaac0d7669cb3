/** The codec of `FlowLink`, which is part of `JobOptions`. */
import { type FlowLink, type FlowRelative, flowLimits } from "../../base/queues/flow-link.ts";
import type { Init } from "../messages/messages.ts";
import type { ProtoReader } from "../protobuf/proto-reader.ts";
import type { Sink } from "../protobuf/proto-writer.ts";
import { bytesField, varintField } from "../protobuf/tags.ts";

const Link = {
  flowId: bytesField(1),
  node: varintField(2),
  group: bytesField(3),
  parent: bytesField(4),
  children: bytesField(5),
} as const;
const Relative = {
  topic: bytesField(1),
  partition: varintField(2),
  node: varintField(3),
  onFailure: varintField(4),
} as const;

export function writeFlowLink(
  sink: Sink,
  tag: number,
  { flowId, node, group, parent, children = [] }: Init<FlowLink>,
): void {
  sink.begin(tag);
  sink.string(Link.flowId, flowId);
  sink.integer(Link.node, node);
  sink.string(Link.group, group);
  if (parent != null) writeRelative(sink, Link.parent, parent);
  for (const child of children) writeRelative(sink, Link.children, child);
  sink.end();
}

function writeRelative(sink: Sink, tag: number, { topic, partition, node, onFailure }: Init<FlowRelative>): void {
  sink.begin(tag);
  sink.string(Relative.topic, topic);
  sink.integer(Relative.partition, partition);
  sink.integer(Relative.node, node);
  sink.integer(Relative.onFailure, onFailure);
  sink.end();
}

/** Reads at most one child beyond the limit, for which the link is refused. */
export function readFlowLink(reader: ProtoReader): FlowLink {
  const link = { flowId: "", node: 0, group: "", parent: null as FlowRelative | null, children: [] as FlowRelative[] };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Link.flowId) link.flowId = reader.string();
    else if (tag === Link.node) link.node = reader.int32();
    else if (tag === Link.group) link.group = reader.string();
    else if (tag === Link.parent) link.parent = readRelative(reader.message());
    else if (tag === Link.children && link.children.length <= flowLimits.children)
      link.children.push(readRelative(reader.message()));
    else reader.skip(tag);
  }
  return link;
}

function readRelative(reader: ProtoReader): FlowRelative {
  const relative = { topic: "", partition: 0, node: 0, onFailure: 0 };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Relative.topic) relative.topic = reader.string();
    else if (tag === Relative.partition) relative.partition = reader.int32();
    else if (tag === Relative.node) relative.node = reader.int32();
    else if (tag === Relative.onFailure) relative.onFailure = reader.int32();
    else reader.skip(tag);
  }
  return relative;
}
