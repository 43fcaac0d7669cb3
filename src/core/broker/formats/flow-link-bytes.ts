/**
 * A `FlowLink` in record indexes and snapshots. Format (`bytes.ts`): the id of the flow, the node, the group, 1 and the
 * parent or 0, and the children after their number. A child's topic is empty if the child before it has the same. All
 * texts are ASCII.
 */
import type { FlowLink, FlowRelative } from "../../../base/queues/flow-link.ts";
import type { ByteReader, ByteWriter } from "./bytes.ts";

export function writeLink(writer: ByteWriter, { flowId, node, group, parent, children }: FlowLink): void {
  writer.latin1(flowId);
  writer.number(node);
  writer.latin1(group);
  writer.number(Number(parent != null));
  if (parent != null) writeRelative(writer, parent, undefined);
  writer.number(children.length);
  children.forEach((child, at) => writeRelative(writer, child, children[at - 1]));
}

function writeRelative(
  writer: ByteWriter,
  { topic, partition, node, onFailure }: FlowRelative,
  previous: FlowRelative | undefined,
): void {
  writer.latin1(topic === previous?.topic ? "" : topic);
  writer.number(partition);
  writer.number(node);
  writer.number(onFailure);
}

export function readLink(reader: ByteReader): FlowLink {
  const flowId = reader.latin1();
  const node = reader.number();
  const group = reader.latin1();
  const parent = reader.number() === 0 ? null : readRelative(reader, undefined);
  const children: FlowRelative[] = [];
  for (let left = reader.number(); left > 0; left--) children.push(readRelative(reader, children.at(-1)));
  return { flowId, node, group, parent, children };
}

const readRelative = (reader: ByteReader, previous: FlowRelative | undefined): FlowRelative => ({
  topic: reader.latin1() || (previous?.topic ?? ""),
  partition: reader.number(),
  node: reader.number(),
  onFailure: reader.number(),
});
