import type { PartyKind, TopicParty, TopicTraffic } from "../../base/traffic/topic-traffic.ts";
import type { GetTopicTrafficResponse } from "../generated/messages.ts";

const partyFrom = (party: GetTopicTrafficResponse["writers"][number]): TopicParty => ({
  kind: party.kind as PartyKind,
  protocol: party.protocol,
  name: party.name,
  user: party.user,
  host: party.host,
  topic: party.topic,
  group: party.group,
  via: party.via,
  vhost: party.vhost,
  recordsPerSecond: party.recordsPerSecond,
  lagRecords: party.lagRecords,
  lagMs: party.lagMs,
  members: party.members,
  count: party.count,
  isPaused: party.isPaused,
  isFiltered: party.isFiltered,
});

/** The other direction needs no conversion, because the encoder leaves out undefined fields. */
export const topicTrafficFrom = (response: GetTopicTrafficResponse): TopicTraffic => ({
  writers: response.writers.map(partyFrom),
  readers: response.readers.map(partyFrom),
  hidesClients: response.hidesClients,
  unreportedBrokers: response.unreportedBrokers,
});
