/** The writers and readers of a topic with 100,000 producers. */
import { partyName } from "../../../src/base/traffic/topic-traffic.ts";
import type { TopicParty, TopicTraffic } from "../../../src/client/index.ts";
import { MARKUP } from "./mock-queues.ts";

const party = (given: Partial<TopicParty> & Pick<TopicParty, "kind">): TopicParty => ({
  ...{ recordsPerSecond: undefined, lagRecords: undefined, lagMs: undefined, members: undefined },
  ...{ count: 1, isPaused: false, isFiltered: false },
  ...partyName(given),
  ...given,
});

export const mockTraffic = (partiesMax: number): TopicTraffic => ({
  writers: [
    ...Array.from({ length: partiesMax }, (_, at) =>
      party({ kind: "client", protocol: "grpc", name: `${MARKUP.repeat(3)}${at}`, user: MARKUP, recordsPerSecond: at }),
    ),
    party({ kind: "others", protocol: "grpc", count: 100_000 - partiesMax, recordsPerSecond: 9_000 }),
  ],
  readers: [
    party({ kind: "queue", name: "mailer", topic: "orders", group: "mailer", members: 1 }),
    party({
      ...{ kind: "group", protocol: "kafka", name: "../billing", members: 2 },
      ...{ recordsPerSecond: 80, lagRecords: 1_200, lagMs: 120_000 },
    }),
  ],
  hidesClients: false,
  unreportedBrokers: [3],
});
