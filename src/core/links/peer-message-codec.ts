/**
 * Encodes and decodes the messages of the bulk and the control streams (peer.proto: `BulkRequest`, `ControlRequest` and
 * their responses). A field has the same number in all of these messages.
 */

import { type DiskHealth, diskHealthNumber, diskHealthOfNumber } from "../../base/cluster/disk-health.ts";
import type { DiskRoom } from "../../base/cluster/disk-room.ts";
import { type LinkReport, linkHealths } from "../../base/cluster/link-health.ts";
import { FIRST_FEATURE_LEVEL } from "../../base/feature-level.ts";
import { replicaSetId, term } from "../../base/ids.ts";
import { limits, MIB } from "../../base/limits.ts";
import { frameBytes } from "../../base/records/frame-codec.ts";
import { MalformedError, ProtoReader } from "../../wire/protobuf/proto-reader.ts";
import { encode, encodeInParts, type Sink } from "../../wire/protobuf/proto-writer.ts";
import { bytesField, varintField } from "../../wire/protobuf/tags.ts";
import type { Leadership } from "../cluster/view.ts";
import type { ReplicaEnvelope } from "../replica/replica-ports.ts";
import { frameOf, readEnvelope, type SnapshotPart, writeEnvelope } from "./envelope-codec.ts";

export const PROTOCOL_VERSION = 1;

export interface Hello {
  readonly protocolVersion: number;
  readonly clusterId: string;
  readonly nodeId: number;
  readonly incarnation: string;
  readonly toNodeId: number;
  /** The `host:port` at which other brokers reach the sender. */
  readonly peerAddress: string;
  /** The newest feature level that the sender supports. */
  readonly featureLevel: number;
  /** See `rollback/greeting.ts`. Absent in answers. */
  readonly greeting?: string;
}

export interface LeadershipsMessage {
  /** True if the message replaces all earlier leaderships of the sender. False if it updates them. */
  readonly full: boolean;
  readonly leaderships: readonly Leadership[];
}

/** An envelope in the send queue, or a part of one: a large snapshot is divided into several parts. */
export interface EnvelopePart {
  readonly envelope: ReplicaEnvelope;
  /** The range of a snapshot's state that it carries. */
  readonly part: { readonly offset: number; readonly bytes: number };
  /** The approximate size of the part in a message. */
  readonly bytes: number;
}

/** A part of a serialized message that contains one append with a large entry. */
export interface Piece {
  readonly messageBytes: number;
  readonly offset: number;
  readonly data: Uint8Array;
}

export interface OutgoingMessage {
  readonly hello?: Hello;
  readonly envelopes?: readonly EnvelopePart[];
  readonly piece?: Piece;
  readonly leaderships?: LeadershipsMessage;
  readonly diskRoom?: DiskRoom;
  readonly diskHealth?: DiskHealth;
  readonly links?: LinkReport;
  /** The time of this broker's clock, in milliseconds since 1970. */
  readonly wallMs?: number;
  readonly greeting?: string;
  readonly notes?: readonly string[] | undefined;
}
export interface IncomingMessage {
  readonly hello: Hello | undefined;
  readonly envelopes: readonly (ReplicaEnvelope | SnapshotPart)[];
  readonly piece?: Piece;
  readonly leaderships: LeadershipsMessage | undefined;
  /** Whether the sender's disk has room for records; undefined if unchanged. */
  readonly diskRoom: DiskRoom | undefined;
  /** Undefined if unchanged. */
  readonly diskHealth: DiskHealth | undefined;
  /** Absent if unchanged. */
  readonly links?: LinkReport;
  /** The time of the sender's clock, in milliseconds since 1970. */
  readonly wallMs: number | undefined;
  /** Announces a stamp of the sender's disk. */
  readonly greeting?: string;
  /** The requests and answers of `LinkCalls`. */
  readonly notes: readonly string[] | undefined;
}

/** The approximate size of an envelope without frames and snapshot state. */
const ENVELOPE_BYTES = 64;
const SNAPSHOT_WHOLE_BYTES_MAX = limits.peerMessageBytes / 2;
const SNAPSHOT_PART_BYTES = MIB;
const WHOLE = { offset: 0, bytes: 0 };

/** Divides an envelope into parts. Only a large snapshot needs more than one. */
export function partsOf(envelope: ReplicaEnvelope): EnvelopePart[] {
  const { message } = envelope;
  if (message.kind === "append") {
    let bytes = ENVELOPE_BYTES;
    for (const entry of message.entries) bytes += frameBytes(frameOf(entry.payload));
    return [{ envelope, part: WHOLE, bytes }];
  }
  if (message.kind !== "snapshot" || !("state" in message.state))
    return [{ envelope, part: WHOLE, bytes: ENVELOPE_BYTES }];
  const total = message.state.state.length;
  const partBytes = total <= SNAPSHOT_WHOLE_BYTES_MAX ? total : SNAPSHOT_PART_BYTES;
  const envelopes: EnvelopePart[] = [];
  for (let offset = 0; offset < total || offset === 0; offset += Math.max(1, partBytes)) {
    const bytes = Math.min(partBytes, total - offset);
    envelopes.push({ envelope, part: { offset, bytes }, bytes: bytes + 4 * ENVELOPE_BYTES });
  }
  return envelopes;
}

const Message = {
  hello: bytesField(1),
  envelopes: bytesField(2),
  leaderships: bytesField(3),
  diskRoom: varintField(4),
  wallMs: varintField(5),
  notes: bytesField(6),
  piece: bytesField(7),
  diskHealth: varintField(8),
  greeting: bytesField(9),
  links: bytesField(10),
} as const;
const LinksField = { connectedNodeIds: varintField(1), health: varintField(2) } as const;
const PieceField = { messageBytes: varintField(1), offset: varintField(2), data: bytesField(3) } as const;
/** The values of `DiskRoom` in peer.proto, by number. 0 means unchanged. */
const DISK_ROOMS: readonly (DiskRoom | undefined)[] = [undefined, "enough", "low", "none"];
const HelloField = {
  protocolVersion: varintField(1),
  clusterId: bytesField(2),
  nodeId: varintField(3),
  incarnation: bytesField(4),
  toNodeId: varintField(5),
  peerAddress: bytesField(6),
  featureLevel: varintField(7),
  greeting: bytesField(8),
} as const;
const LeadershipsField = { full: varintField(1), leaderships: bytesField(2) } as const;
const LeadershipField = {
  replicaSetId: varintField(1),
  term: varintField(2),
  leads: varintField(3),
  parked: varintField(4),
} as const;

/** The sizes of the smallest valid items: see `ProtoReader.item`. */
const BytesMin = { envelope: 6, leadership: 4 } as const;

export const encodePeerMessage = (message: OutgoingMessage): Buffer => encode(writeMessage, message);

/** Does not copy the bodies of large frames. */
export const encodePeerMessageInParts = (message: OutgoingMessage): Uint8Array[] =>
  encodeInParts(writeMessage, message);

function writeMessage(sink: Sink, message: OutgoingMessage): void {
  if (message.hello !== undefined) {
    sink.begin(Message.hello);
    sink.integer(HelloField.protocolVersion, message.hello.protocolVersion);
    sink.string(HelloField.clusterId, message.hello.clusterId);
    sink.integer(HelloField.nodeId, message.hello.nodeId);
    sink.string(HelloField.incarnation, message.hello.incarnation);
    sink.integer(HelloField.toNodeId, message.hello.toNodeId);
    sink.string(HelloField.peerAddress, message.hello.peerAddress);
    sink.integer(HelloField.featureLevel, message.hello.featureLevel);
    if (message.hello.greeting !== undefined) sink.string(HelloField.greeting, message.hello.greeting);
    sink.end();
  }
  for (const item of message.envelopes ?? []) {
    sink.begin(Message.envelopes);
    writeEnvelope(sink, item.envelope, item.part);
    sink.end();
  }
  if (message.piece !== undefined) writePiece(sink, message.piece);
  if (message.leaderships !== undefined) writeLeaderships(sink, message.leaderships);
  if (message.diskRoom !== undefined) sink.integer(Message.diskRoom, DISK_ROOMS.indexOf(message.diskRoom));
  if (message.diskHealth !== undefined) sink.integer(Message.diskHealth, diskHealthNumber(message.diskHealth));
  if (message.links !== undefined) writeLinks(sink, message.links);
  if (message.wallMs !== undefined) sink.integer(Message.wallMs, message.wallMs);
  if (message.greeting !== undefined) sink.string(Message.greeting, message.greeting);
  if (message.notes !== undefined) for (const note of message.notes) sink.string(Message.notes, note);
}

function writePiece(sink: Sink, { messageBytes, offset, data }: Piece): void {
  sink.begin(Message.piece);
  sink.integer(PieceField.messageBytes, messageBytes);
  sink.integer(PieceField.offset, offset);
  sink.bytes(PieceField.data, data);
  sink.end();
}

function writeLinks(sink: Sink, { connectedNodeIds, health }: LinkReport): void {
  sink.begin(Message.links);
  for (const nodeId of connectedNodeIds) sink.integer(LinksField.connectedNodeIds, nodeId);
  sink.integer(LinksField.health, linkHealths.indexOf(health) + 1);
  sink.end();
}

function writeLeaderships(sink: Sink, { full, leaderships }: LeadershipsMessage): void {
  sink.begin(Message.leaderships);
  sink.bool(LeadershipsField.full, full);
  for (const leadership of leaderships) {
    sink.begin(LeadershipsField.leaderships);
    sink.integer(LeadershipField.replicaSetId, leadership.replicaSetId);
    sink.integer(LeadershipField.term, leadership.term);
    sink.bool(LeadershipField.leads, leadership.leads);
    sink.bool(LeadershipField.parked, leadership.isParked === true);
    sink.end();
  }
  sink.end();
}

/** @throws MalformedError or QuireError for bytes that no broker sends */
export function decodePeerMessage(bytes: Buffer): IncomingMessage {
  const reader = new ProtoReader(bytes);
  let hello: Hello | undefined;
  let leaderships: LeadershipsMessage | undefined;
  let diskRoom: DiskRoom | undefined;
  let diskHealth: DiskHealth | undefined;
  let wallMs: number | undefined;
  let notes: string[] | undefined;
  let piece: Piece | undefined;
  let greeting: string | undefined;
  let links: LinkReport | undefined;
  const envelopes: (ReplicaEnvelope | SnapshotPart)[] = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Message.envelopes) envelopes.push(readEnvelope(reader.item(BytesMin.envelope)));
    else if (tag === Message.hello) hello = readHello(reader.message());
    else if (tag === Message.leaderships) leaderships = readLeaderships(reader.message());
    else if (tag === Message.diskRoom) diskRoom = DISK_ROOMS[reader.int32()];
    else if (tag === Message.diskHealth) diskHealth = diskHealthOfNumber(reader.int32());
    else if (tag === Message.links) links = readLinks(reader.message());
    else if (tag === Message.wallMs) wallMs = reader.integer();
    else if (tag === Message.greeting) greeting = reader.string() || undefined;
    else if (tag === Message.piece) piece = readPiece(reader.message());
    else if (tag === Message.notes) {
      notes ??= [];
      notes.push(reader.string());
    } else reader.skip(tag);
  }
  const message = { hello, envelopes, leaderships, diskRoom, diskHealth, wallMs, notes, ...(links && { links }) };
  if (greeting !== undefined) return { ...message, greeting };
  return piece === undefined ? message : { ...message, piece };
}

function readLinks(reader: ProtoReader): LinkReport {
  const connectedNodeIds: number[] = [];
  let health = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === LinksField.connectedNodeIds) connectedNodeIds.push(reader.int32());
    else if (tag === LinksField.health) health = reader.int32();
    else reader.skip(tag);
  }
  if (connectedNodeIds.length > limits.brokersPerCluster)
    throw new MalformedError(
      `a broker reports ${connectedNodeIds.length} links; the limit is ${limits.brokersPerCluster}`,
    );
  return { connectedNodeIds, health: linkHealths[health - 1] ?? "intact" };
}

function readPiece(reader: ProtoReader): Piece {
  const piece = { messageBytes: 0, offset: 0, data: Buffer.alloc(0) as Uint8Array };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === PieceField.messageBytes) piece.messageBytes = reader.integer();
    else if (tag === PieceField.offset) piece.offset = reader.integer();
    else if (tag === PieceField.data) piece.data = reader.bytes();
    else reader.skip(tag);
  }
  return piece;
}

function readHello(reader: ProtoReader): Hello {
  const hello: { -readonly [Field in keyof Hello]: Hello[Field] } = {
    protocolVersion: 0,
    clusterId: "",
    nodeId: 0,
    incarnation: "",
    toNodeId: 0,
    peerAddress: "",
    featureLevel: FIRST_FEATURE_LEVEL,
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === HelloField.protocolVersion) hello.protocolVersion = reader.int32();
    else if (tag === HelloField.clusterId) hello.clusterId = reader.string();
    else if (tag === HelloField.nodeId) hello.nodeId = reader.int32();
    else if (tag === HelloField.incarnation) hello.incarnation = reader.string();
    else if (tag === HelloField.toNodeId) hello.toNodeId = reader.int32();
    else if (tag === HelloField.peerAddress) hello.peerAddress = reader.string();
    else if (tag === HelloField.featureLevel) hello.featureLevel = reader.int32();
    else if (tag === HelloField.greeting) hello.greeting = reader.string();
    else reader.skip(tag);
  }
  // Generated code may write the empty default.
  if (hello.greeting === "") delete hello.greeting;
  return hello;
}

function readLeaderships(reader: ProtoReader): LeadershipsMessage {
  let full = false;
  const leaderships: Leadership[] = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === LeadershipsField.full) full = reader.bool();
    else if (tag === LeadershipsField.leaderships) leaderships.push(readLeadership(reader.item(BytesMin.leadership)));
    else reader.skip(tag);
  }
  return { full, leaderships };
}

function readLeadership(reader: ProtoReader): Leadership {
  let set = 0;
  let termOf = 0;
  let leads = false;
  let isParked = false;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === LeadershipField.replicaSetId) set = reader.integer();
    else if (tag === LeadershipField.term) termOf = reader.integer();
    else if (tag === LeadershipField.leads) leads = reader.bool();
    else if (tag === LeadershipField.parked) isParked = reader.bool();
    else reader.skip(tag);
  }
  if (set < 0 || termOf < 0)
    throw new MalformedError(`a leadership has replica set ${set} and term ${termOf}; both are at least 0`);
  const line = { replicaSetId: replicaSetId(set), term: term(termOf), leads };
  return isParked && !leads ? { ...line, isParked } : line;
}
