/** Joins the problems of one kind into one entry, for the console and the command line. */
import type { Problem } from "../../../client/index.ts";
import { formatCount } from "./format.ts";

/** Describes several problems of a kind. `#` is their number. */
const HEADLINES: Readonly<Record<string, string>> = {
  CONTROLLER_MISSING: "The cluster has no controller",
  PARTITIONS_LEADERLESS: "Partitions have no leader",
  DISK_FAILING: "# disks fail to write",
  DISK_HUNG: "# disks hang",
  DISK_FULL: "# disks are full",
  CERTIFICATE_EXPIRED: "Certificates have expired",
  BROKER_DOWN: "# brokers are down or unreachable",
  BROKER_SILENT: "# brokers do not answer",
  LINK_BROKEN: "Links between brokers are broken",
  DATA_DAMAGED: "Stored data is damaged",
  RECORDS_LOST: "Records or changes are lost",
  STORE_DAMAGED: "# topics have damaged objects in the store",
  STORE_MISSING: "# brokers have no object store",
  STORE_FAILING: "The object store fails",
  STORE_BEHIND: "The uploads of # topics are behind",
  BROKER_SLOW: "# brokers are slow",
  DISK_FULL_SOON: "# disks will be full within a day",
  REBUILD_BLOCKED: "The replicas of # brokers cannot be rebuilt",
  BROKER_ABSENT: "# brokers are absent, and their replicas may be rebuilt",
  REPLICAS_INCOMPLETE: "# brokers lack records",
  REPLICAS_SHARE_MACHINE: "Replicas share a machine",
  CERTIFICATE_EXPIRING: "Certificates expire soon",
  VERIFICATION_OVERDUE: "# brokers have not verified their data for too long",
  GROWTH_STUCK: "The new partitions of # topics accept no records",
  TRANSACTION_BLOCKS_READERS: "The readers of # topics wait behind open transactions",
  GROUP_STUCK: "# consumer groups are stuck at a record",
  GROUP_BEHIND: "# consumer groups fall behind",
  GROUP_UNCONSUMED: "# consumer groups have records that no consumer reads",
  ROUTE_SUSPENDED: "Access rules have stopped # routes",
  CLIENT_STUCK: "# clients repeat requests that cannot succeed",
  SCHEDULE_HELD: "# schedules add no jobs",
  QUEUE_ABANDONED: "# unused queues are losing their jobs, or will soon",
  QUEUE_FULL: "# queues are held up by failed or unfinished jobs",
  QUEUE_NO_WORKER: "# queues have waiting jobs and no worker",
  QUEUE_KEYS_HELD: "Dead letters hold keys in # queues",
  QUEUE_BEHIND: "# queues are behind",
  QUEUE_DEAD_LETTERS: "# queues have new dead letters",
  DELAYED_MESSAGES_STUCK: "The delayed messages of # topics are stuck",
  HALF_MESSAGES_DEAD: "# topics have dead half messages",
  MQTT_OUTBOX_STUCK: "MQTT messages wait for their topics",
  MQTT_COORDINATOR_FULL: "MQTT coordinators are nearly full",
  MQTT_MESSAGES_LOST: "Brokers have dropped MQTT messages for # reasons",
  BROKER_INSECURE: "Brokers are open to their network",
};

type Summarized = Pick<Problem, "kind" | "summary">;

export interface ProblemEntry<Item = Problem> {
  /** The summary of a single problem, or a sentence about all of them. */
  readonly headline: string;
  /** The oldest problem. */
  readonly first: Item;
  /** The problems that the broker has listed, including `first`. */
  readonly listed: readonly Item[];
  /** The number of all problems of the kind. */
  readonly count: number;
}

/** Returns one entry for each kind, most urgent first. */
export function problemEntries<Item extends Summarized>({
  problems,
  shortenedProblemKinds = {},
}: {
  readonly problems: readonly Item[];
  readonly shortenedProblemKinds?: Readonly<Record<string, number>> | undefined;
}): ProblemEntry<Item>[] {
  return [...Map.groupBy(problems, ({ kind }) => kind)].map(([kind, listed]) => {
    const first = listed[0] as Item;
    const count = shortenedProblemKinds[kind] ?? listed.length;
    // A newer broker can report a kind that this program does not know.
    const several = HEADLINES[kind] ?? `# problems of the kind ${kind}`;
    return { headline: count === 1 ? first.summary : several.replace("#", formatCount(count)), first, listed, count };
  });
}

/** The number of problems that an entry shows without being asked for more. */
export const EXAMPLES_MAX = 3;
