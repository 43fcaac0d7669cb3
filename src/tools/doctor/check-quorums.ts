import { METADATA_REPLICA_SET } from "../../base/ids.ts";
import { plural } from "../../base/text/format.ts";
import { brokersText, type Finding, problem } from "./finding.ts";
import { hasQuorum } from "./recovery/quorum.ts";
import type { LogExtent, ReplicaCopy } from "./replica-copy.ts";

/**
 * One broker cannot tell whether a doubt ends by itself, because that depends on the logs of all replicas. The plan of
 * a recovery can.
 */
export const IF_DOUBT_HALTS =
  "If a partition or the cluster metadata still has no leader after all brokers have run for a minute, " +
  "stop them all: quire doctor recover --lost none then says whether a recovery is needed. See docs/operate/disasters.md.";

/** A replica set without a leader, as far as a running broker shows it to a client. */
export interface Leaderless {
  /** The brokers with its voters. Absent if they are unknown. */
  readonly brokers?: readonly number[];
  /** The number of voters that it can lose, or a lower bound. */
  readonly spare: number;
}

export interface Quorums {
  /** The brokers that do not answer, or have lost their data. */
  readonly missing: readonly number[];
  /**
   * The brokers that an earlier recovery has declared lost. They can be voters, but a further recovery need not name
   * them.
   */
  readonly lost: readonly number[];
  /** The replicas of a stopped broker. */
  readonly copies: readonly (Pick<ReplicaCopy, "replicaSetId"> & { readonly log?: Pick<LogExtent, "configuration"> })[];
  /** The report of a running broker. */
  readonly cluster: { readonly leaderless: readonly Leaderless[] } | undefined;
}

/** Proposes a recovery if the missing brokers take a quorum with them. */
export function checkQuorums(
  { missing, lost, copies, cluster }: Quorums,
  doctorCommand: (words: string) => string,
): Finding[] {
  if (missing.length === 0) return [];
  const gone = new Set([...missing, ...lost]);
  const halted = copies.filter(
    ({ log }) => log !== undefined && !hasQuorum(log.configuration, ({ nodeId }) => !gone.has(nodeId)),
  );
  // An election, a doubt or a broken link also leaves a set without a leader, while enough of its brokers have their
  // data.
  const lacksQuorum = ({ brokers = [...gone], spare }: Leaderless): boolean =>
    brokers.filter((nodeId) => gone.has(nodeId)).length > spare;
  if (halted.length === 0 && cluster?.leaderless.some(lacksQuorum) !== true) return [];
  const partitions = halted.filter(({ replicaSetId }) => replicaSetId !== METADATA_REPLICA_SET).length;
  const parts = [
    ...(partitions < halted.length ? ["the cluster metadata"] : []),
    ...(partitions > 0 ? [plural(partitions, "partition")] : []),
  ];
  return [
    problem(
      "cluster",
      `without ${brokersText(missing)}, there is no quorum${parts.length > 0 ? ` for ${parts.join(" and ")}` : ""}`,
      {
        meaning:
          "The cluster continues by itself, and loses nothing, when enough of them return with their data folders.",
        remedy:
          "Bring them back if at all possible. Only if their disks are lost for good, " +
          `${cluster === undefined ? "" : "stop all brokers and "}see what a recovery would lose. ` +
          "This command changes nothing.",
        command: doctorCommand(`recover --lost ${missing.join(",")}`),
      },
    ),
  ];
}
