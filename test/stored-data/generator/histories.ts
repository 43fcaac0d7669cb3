import { RELEASES } from "../../support/released-version.ts";
import type { OldCluster } from "./old-cluster.ts";

/** One run of all brokers with one program, in which a round of state is written. */
export interface Stage {
  readonly commit: string;
  /** The cluster's feature level. It is raised if it is lower, so the level must then be the program's newest. */
  readonly level: number;
  /** Whether the stage has no round. */
  readonly onlyRaises?: boolean;
  /** Further settings of the brokers. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Runs before the round. */
  readonly operate?: (cluster: OldCluster) => Promise<unknown>;
  /** Runs when nothing else reads the cluster any more. */
  readonly settle?: (cluster: OldCluster) => Promise<unknown>;
}

export interface History {
  readonly stages: readonly Stage[];
  /** Backups of the topics of single kinds, which get lower formats than the backup of everything. */
  readonly partialBackups?: Readonly<Record<string, readonly string[]>>;
}

const release = (name: keyof typeof RELEASES, level: number): Stage => ({ commit: RELEASES[name].commit, level });

/** The restart puts the first round into snapshots. The killed brokers have the second one only in their logs. */
const twice = (stage: Stage): Stage[] => [stage, stage];

/** The names of the samples, and how their clusters came about. */
export const HISTORIES: Readonly<Record<string, History>> = {
  "0.1.0": { stages: twice(release("0.1.0", 1)) },
  "0.2.0": { stages: twice(release("0.2.0", 8)) },
  "0.3.0": {
    stages: twice(release("0.3.0", 9)),
    partialBackups: {
      compactedJobs: ["stock"],
      amqp: ["orders", "letters", "journal", "urgent", "expiring"],
      mqtt: ["mqtt", "sensors"],
    },
  },
  "0.4.0": { stages: twice(release("0.4.0", 10)) },
  "0.5.0": { stages: twice(release("0.5.0", 11)) },
  "0.5.0-at-level-1": { stages: [release("0.1.0", 1), release("0.5.0", 1)] },
  "0.5.0-at-level-9": { stages: [release("0.3.0", 9), release("0.5.0", 9)] },
  "every-level": {
    stages: [
      release("0.1.0", 1),
      // The last commit of level 2, because 0550fa59 does not compile.
      { commit: "2a42859f", level: 2 },
      { commit: "b1a8d14a", level: 3 },
      // The commit after 54dd6437, which did not date the names of producers yet.
      { commit: "174ac326", level: 4 },
      // The first commits of the levels 5 to 7 lack their features, so a later program writes the state of each.
      { commit: "6922a93e", level: 5, onlyRaises: true },
      // Below level 6, a broker that joins is not noted as a newcomer.
      { commit: "73b9140f", level: 5, operate: (cluster) => cluster.join(4) },
      { commit: "73b9140f", level: 6, onlyRaises: true },
      release("0.2.0", 6),
      { commit: "0b82a155", level: 7, onlyRaises: true },
      release("0.2.0", 7),
      // Below level 9, the metadata does not keep the address of a removed founder.
      { ...release("0.2.0", 8), operate: (cluster) => cluster.remove(3) },
      release("0.3.0", 9),
      { ...release("0.4.0", 10), operate: (cluster) => cluster.join(5).then(() => cluster.remove(2)) },
      {
        ...release("0.5.0", 11),
        flags: { "parking-open-replicas-max": "0", "parking-idle-ms": "5s" },
        operate: (cluster) => cluster.run("cluster", "compatibility", "--set", "0.4"),
        settle: (cluster) => cluster.untilParked("events"),
      },
    ],
  },
};
