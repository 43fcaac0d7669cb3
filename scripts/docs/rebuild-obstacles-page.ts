import { nodeId } from "../../src/base/ids.ts";
import type { Obstacle, ObstacleReason } from "../../src/core/cluster/rebuild/absence.ts";
import * as obstacles from "../../src/core/cluster/rebuild/obstacles.ts";
import type { StrandedReason } from "../../src/core/cluster/rebuild/plan-rebuild.ts";
import { code, type Page, page, table } from "./page.ts";

const ABSENT = nodeId(2);
const OTHER = nodeId(3);
const PARTITIONS = 4;

// The types of the keys make the compiler ask for an example of each new reason.
const OF_BROKER: Record<Exclude<ObstacleReason, StrandedReason>, Obstacle> = {
  reachable: obstacles.reachable(ABSENT, OTHER),
  drained: obstacles.drained(ABSENT),
  cancelled: obstacles.cancelled(ABSENT),
  "several-machines": obstacles.severalMachines([OTHER]),
  "no-answer": obstacles.noAnswer([OTHER]),
};

const OF_PARTITIONS: Record<StrandedReason, Obstacle> = {
  "no-quorum": obstacles.stranded("no-quorum", PARTITIONS, ABSENT),
  "no-machine": obstacles.stranded("no-machine", PARTITIONS, ABSENT),
  "no-rack": obstacles.stranded("no-rack", PARTITIONS, ABSENT),
  "no-room": obstacles.stranded("no-room", PARTITIONS, ABSENT),
  pinned: obstacles.stranded("pinned", PARTITIONS, ABSENT),
  "other-moves": obstacles.stranded("other-moves", PARTITIONS, ABSENT),
};

const tableOf = (examples: readonly Obstacle[]): string =>
  table(
    ["Reason", `Broker ${ABSENT} is not rebuilt because`, "Remedy"],
    examples.map(({ reason, why, remedy }) => [code(reason), why, `${remedy}.`]),
  );

export function rebuildObstaclesPage(): Page {
  return page({ path: "docs/reference/rebuild-obstacles.md", title: "Obstacles to a rebuild" }, [
    "The problems BROKER_ABSENT and REBUILD_BLOCKED say why a [rebuild](docs/reference/scaling.md#rebuilds) waits, " +
      "and the `quire_rebuild…` [metrics](docs/reference/metrics.md#metrics) have the label `reason`. " +
      `In these examples, broker ${ABSENT} is down.`,
    "## The whole broker",
    tableOf(Object.values(OF_BROKER)),
    "## Single partitions",
    "These obstacles do not hold up the other partitions.",
    tableOf([...Object.values(OF_PARTITIONS), obstacles.strandedVote]),
  ]);
}
