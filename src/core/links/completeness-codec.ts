/**
 * Encodes and decodes the messages of `PeerService.ReportCompleteness`. The codecs are written by hand for speed,
 * because a report can cover thousands of replicas.
 */

import { conditionNumber, conditionOfNumber, type ReplicaCondition } from "../../base/cluster/replica-condition.ts";
import { logIndex, nodeId, type ReplicaSetId, replicaId, replicaSetId, term } from "../../base/ids.ts";
import type { Codec } from "../../wire/method.ts";
import { ProtoReader } from "../../wire/protobuf/proto-reader.ts";
import { encode, type Sink } from "../../wire/protobuf/proto-writer.ts";
import { bytesField, isList, varintField } from "../../wire/protobuf/tags.ts";
import type {
  CompletenessReport,
  IncompleteReplica,
  Leading,
  OwnQuorums,
  OwnReplica,
} from "../cluster/completeness.ts";

const SET_ID = varintField(1);
const Report = { own: bytesField(1), lagging: bytesField(2) } as const;
const Own = {
  replicaSetId: varintField(1),
  term: varintField(2),
  match: varintField(3),
  condition: varintField(4),
  replicaId: varintField(5),
  leading: bytesField(6),
  quorums: bytesField(10),
} as const;
const Quorum = {
  voters: varintField(1),
  write: varintField(2),
  read: varintField(3),
  isChanging: varintField(4),
  basis: varintField(5),
} as const;
const Lead = { committed: varintField(1), voter: varintField(2), readQuorum: varintField(3) } as const;
const Lagging = { replicaSetId: varintField(1), replica: bytesField(2) } as const;
const State = {
  nodeId: varintField(1),
  condition: varintField(2),
  missingRecords: varintField(3),
  missingBytes: varintField(4),
} as const;

/** The sizes of the smallest valid items: see `ProtoReader.item`. */
const BytesMin = { own: 4, lagging: 6 } as const;

export const completenessRequestCodec: Codec<readonly ReplicaSetId[]> = {
  encode: (ids) => encode(writeIds, ids as readonly ReplicaSetId[]),
  decode(bytes) {
    const reader = new ProtoReader(bytes);
    const ids: number[] = [];
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (isList(tag, SET_ID)) reader.integers(tag, ids);
      else reader.skip(tag);
    }
    return ids.map(replicaSetId);
  },
};

function writeIds(sink: Sink, ids: readonly ReplicaSetId[]): void {
  for (const id of ids) sink.alwaysInteger(SET_ID, id);
}

export const completenessReportCodec: Codec<CompletenessReport> = {
  // `Codec.encode` also accepts messages with missing fields. The cast is safe, because `reportCompleteness` sets all
  // fields.
  encode: (report) => encode(writeReport, report as CompletenessReport),
  decode(bytes) {
    const reader = new ProtoReader(bytes);
    const own: OwnReplica[] = [];
    const lagging: IncompleteReplica[] = [];
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      if (tag === Report.own) own.push(readOwn(reader.item(BytesMin.own)));
      else if (tag === Report.lagging) lagging.push(readLagging(reader.item(BytesMin.lagging)));
      else reader.skip(tag);
    }
    return { own, lagging };
  },
};

function writeReport(sink: Sink, { own, lagging }: CompletenessReport): void {
  for (const replica of own) {
    sink.begin(Report.own);
    sink.integer(Own.replicaSetId, replica.replicaSetId);
    sink.integer(Own.term, replica.term);
    sink.integer(Own.match, replica.match);
    sink.integer(Own.condition, conditionNumber(replica.condition));
    sink.integer(Own.replicaId, replica.replicaId);
    if (replica.leading !== undefined) writeLeading(sink, replica.leading);
    if (replica.quorums !== undefined) writeQuorums(sink, replica.quorums);
    sink.end();
  }
  for (const { replicaSetId: id, nodeId: broker, condition, missing } of lagging) {
    sink.begin(Report.lagging);
    sink.integer(Lagging.replicaSetId, id);
    sink.begin(Lagging.replica);
    sink.integer(State.nodeId, broker);
    sink.integer(State.condition, conditionNumber(condition));
    if (missing !== undefined) {
      sink.alwaysInteger(State.missingRecords, missing.records);
      sink.alwaysInteger(State.missingBytes, missing.bytes);
    }
    sink.end();
    sink.end();
  }
}

function writeLeading(sink: Sink, { committed, voters, readQuorum }: Leading): void {
  sink.begin(Own.leading);
  sink.integer(Lead.committed, committed);
  for (const voter of voters) sink.alwaysInteger(Lead.voter, voter);
  sink.integer(Lead.readQuorum, readQuorum);
  sink.end();
}

function writeQuorums(sink: Sink, { replicas, writeQuorum, readQuorum, isChanging, basis }: OwnQuorums): void {
  sink.begin(Own.quorums);
  sink.integer(Quorum.voters, replicas);
  sink.integer(Quorum.write, writeQuorum);
  sink.integer(Quorum.read, readQuorum);
  sink.integer(Quorum.isChanging, Number(isChanging));
  sink.integer(Quorum.basis, basis);
  sink.end();
}

function readQuorums(reader: ProtoReader): OwnQuorums {
  const quorums = { replicas: 0, writeQuorum: 0, readQuorum: 0, isChanging: false, basis: 0 };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Quorum.voters) quorums.replicas = reader.int32();
    else if (tag === Quorum.write) quorums.writeQuorum = reader.int32();
    else if (tag === Quorum.read) quorums.readQuorum = reader.int32();
    else if (tag === Quorum.isChanging) quorums.isChanging = reader.int32() !== 0;
    else if (tag === Quorum.basis) quorums.basis = reader.integer();
    else reader.skip(tag);
  }
  return quorums;
}

function readOwn(reader: ProtoReader): OwnReplica {
  let set = 0;
  let inTerm = 0;
  let match = 0;
  let replica = 0;
  let condition: ReplicaCondition = "unknown";
  let leading: Leading | undefined;
  let quorums: OwnQuorums | undefined;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Own.replicaSetId) set = reader.integer();
    else if (tag === Own.term) inTerm = reader.integer();
    else if (tag === Own.match) match = reader.integer();
    else if (tag === Own.condition) condition = conditionOfNumber(reader.int32());
    else if (tag === Own.replicaId) replica = reader.integer();
    else if (tag === Own.leading) leading = readLeading(reader.message());
    else if (tag === Own.quorums) quorums = readQuorums(reader.message());
    else reader.skip(tag);
  }
  return {
    replicaSetId: replicaSetId(set),
    replicaId: replicaId(replica),
    term: term(inTerm),
    match: logIndex(match),
    condition,
    leading,
    ...(quorums !== undefined && { quorums }),
  };
}

function readLeading(reader: ProtoReader): Leading {
  let committed = 0;
  let readQuorum = 0;
  const voters: number[] = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Lead.committed) committed = reader.integer();
    else if (isList(tag, Lead.voter)) reader.integers(tag, voters);
    else if (tag === Lead.readQuorum) readQuorum = reader.int32();
    else reader.skip(tag);
  }
  return { committed: logIndex(committed), voters: voters.map(replicaId), readQuorum };
}

function readLagging(reader: ProtoReader): IncompleteReplica {
  let set = 0;
  let state = new ProtoReader(reader.buffer, 0, 0);
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === Lagging.replicaSetId) set = reader.integer();
    else if (tag === Lagging.replica) state = reader.message();
    else reader.skip(tag);
  }
  let broker = 0;
  let condition: ReplicaCondition = "unknown";
  let records: number | undefined;
  let bytes: number | undefined;
  for (let tag = state.tag(); tag !== 0; tag = state.tag()) {
    if (tag === State.nodeId) broker = state.int32();
    else if (tag === State.condition) condition = conditionOfNumber(state.int32());
    else if (tag === State.missingRecords) records = state.integer();
    else if (tag === State.missingBytes) bytes = state.integer();
    else state.skip(tag);
  }
  const missing = records === undefined || bytes === undefined ? undefined : { records, bytes };
  return { replicaSetId: replicaSetId(set), nodeId: nodeId(broker), condition, missing };
}
