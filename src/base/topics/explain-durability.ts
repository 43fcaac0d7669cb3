import { formatDuration } from "../text/exact-units.ts";
import { checkQuorum, type QuorumSettings } from "./quorum-settings.ts";
import { type Flush, type Tolerance, tolerance } from "./tolerance.ts";

export interface DurabilitySettings {
  readonly quorum: QuorumSettings;
  readonly flush: Flush;
  /** Not used with `flush: "batch"`. */
  readonly flushIntervalMs: number;
}

export interface Explanation {
  readonly tolerance: Tolerance;
  readonly sentences: readonly { readonly about: string; readonly text: string }[];
  /** The consequences for each number of brokers that are down, from 0 to N. */
  readonly brokersDown: readonly DownRow[];
  /** The consequences for each number of permanently lost disks, from 1 to N. */
  readonly disksLost: readonly {
    readonly lost: number;
    readonly records: "safe" | "can be lost";
    readonly elections: boolean;
  }[];
}

interface DownRow {
  readonly down: number;
  /** The effect on writes if the leader is up; undefined if all brokers are down. */
  readonly leaderUp: "go on" | "stop" | undefined;
  /** The effect on writes if the leader is down; undefined if no broker is down. */
  readonly leaderDown: "go on after an election" | "stop" | undefined;
}

/**
 * Explains which failures stop writes, stop elections or lose data.
 *
 * @throws QuireError INVALID_QUORUM for settings that no topic can have
 */
export function explainDurability(settings: DurabilitySettings): Explanation {
  const { quorum, flush } = settings;
  checkQuorum(quorum);
  const survives = tolerance(quorum, flush);
  const counts = Array.from({ length: quorum.n + 1 }, (_, count) => count);
  return {
    tolerance: survives,
    sentences: [
      { about: "Acknowledged", text: acknowledgement(settings) },
      { about: "Writes stop", text: `when ${atLeast(survives.downForWrites + 1, quorum.n, "broker")} down.` },
      { about: "Elections stop", text: elections(settings, survives) },
      { about: "Data can be lost", text: losses(settings, survives) },
      { about: "Never lost", text: crashes(settings) },
      {
        about: "Weaker acks",
        text:
          "acks=leader can lose records if the leader fails before it has replicated them, or with its disk; " +
          "acks=none can lose records in any failure.",
      },
    ],
    brokersDown: counts.map((down) => ({
      down,
      leaderUp: down === quorum.n ? undefined : down <= survives.downForWrites ? "go on" : "stop",
      leaderDown: down === 0 ? undefined : down <= survives.downForElections ? "go on after an election" : "stop",
    })),
    disksLost: counts.slice(1).map((lost) => ({
      lost,
      records: lost <= survives.disksLost ? "safe" : "can be lost",
      elections: lost <= survives.downForElections,
    })),
  };
}

/** Returns a phrase such as `any of the 3 brokers is`, `2 or more of the 3 brokers are` or `all 3 brokers are`. */
function atLeast(count: number, n: number, thing: string): string {
  if (n === 1) return `the only ${thing} is`;
  if (count === n) return `all ${n} ${thing}s are`;
  return count === 1 ? `any of the ${n} ${thing}s is` : `${count} or more of the ${n} ${thing}s are`;
}

function acknowledgement({ quorum: { n, w }, flush, flushIntervalMs }: DurabilitySettings): string {
  const replicas = w === n ? (n === 1 ? "the only replica" : `all ${n} replicas`) : `${w} of ${n} replicas`;
  if (flush === "batch") return `when the record is on the disks of ${replicas}.`;
  return (
    `when ${replicas} ${w === 1 ? "has" : "have"} written the record. ` +
    `It is synced to disk at most ${formatDuration(flushIntervalMs)} later.`
  );
}

function elections({ quorum: { n, w, r } }: DurabilitySettings, survives: Tolerance): string {
  const when = `when ${atLeast(survives.downForElections + 1, n, "broker")} down`;
  if (survives.downForElections < survives.downForWrites) {
    return (
      `${when}, because R=${r}. ` +
      `A leader that is up continues, but a leader that fails is not replaced until ${r} brokers are up.`
    );
  }
  return w > r
    ? `${when}, because a new leader needs W=${w} replicas to write.`
    : `${when}. Without a leader there are no reads and no writes until ${r} brokers are up again.`;
}

function losses({ quorum: { n }, flush, flushIntervalMs }: DurabilitySettings, survives: Tolerance): string {
  const disks = `when ${atLeast(survives.disksLost + 1, n, "disk")} permanently lost`;
  // With `flush: "batch"`, committed records can be lost only if at least W disks are lost. At most N - W replicas then
  // remain, which are fewer than R, because W + R > N. They cannot elect a leader.
  const stops = "The partition then stops: it elects no leader that lacks acknowledged records.";
  if (flush === "batch") return `${survives.disksLost === 0 ? "" : "only "}${disks}. ${stops}`;
  const machines = atLeast(survives.powerLost + 1, n, "machine").replace(/ (is|are)$/, (verb) =>
    verb === " is" ? " loses" : " lose",
  );
  const atOnce = n === 1 || survives.powerLost === 0 ? "" : " at the same time";
  return (
    `${disks}. Up to the last ${formatDuration(flushIntervalMs)} of records ` +
    `can also be lost when ${machines} power${atOnce} (flush=interval).`
  );
}

const crashes = ({ flush }: DurabilitySettings): string =>
  flush === "batch"
    ? "by crashes, restarts or power loss, even of all brokers at the same time."
    : "by crashes and restarts of broker processes, even of all at the same time. For power loss, see above.";
