/**
 * Explores every order of the steps of a move, new targets, lost disks and dead brokers, with the pure functions that
 * decide in a real cluster.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import type { NodeId, ReplicaId } from "../../../src/base/ids.ts";
import { MetadataState } from "../../../src/core/cluster/metadata/metadata-state.ts";
import { everyReplica } from "../../../src/core/cluster/metadata/partition-move.ts";
import { planSteps } from "../../../src/core/cluster/moves/plan-steps.ts";
import { planConfiguration, planExit } from "../../../src/core/cluster/reconcile-plan.ts";
import type { Configuration, Member, QuorumSet } from "../../../src/core/replica/replica-ports.ts";
import { broker, founding, id, node, spec } from "./examples.ts";

const SET = id(1);
const ROUNDS_MAX = 20;

class Model {
  readonly metadata = new MetadataState({ ...founding(1, 2, 3, 4), featureLevel: NEWEST_FEATURE_LEVEL });
  readonly dead = new Set<number>();
  configuration: Configuration;
  leader: Member | undefined;
  #index = 0;

  constructor(brokers: readonly number[], writeQuorum: number, readQuorum: number) {
    const topic = { ...spec("orders", 1, brokers.length), writeQuorum, readQuorum };
    this.#apply({ kind: "create-topic", topicId: "t", createdMs: 0, spec: topic, placements: [brokers.map(node)] });
    this.configuration = { ...this.#found.partition.initial, learners: [] };
    // The last broker is the one that leaves.
    this.leader = this.configuration.voters.at(-1);
  }

  get isMoving(): boolean {
    return this.#found.partition.move !== undefined;
  }

  get hasQuorum(): boolean {
    return this.#leads();
  }

  moveTo(target: readonly number[]): void {
    this.#apply({ kind: "start-moves", targets: [{ replicaSetId: SET, target: target.map(node) }] });
  }

  loseDisk(nodeId: number): void {
    this.#apply({
      kind: "register-broker",
      broker: broker(nodeId, `disk-${nodeId}-${this.#index}`),
      featureLevel: NEWEST_FEATURE_LEVEL,
    });
  }

  stepLeader(): void {
    if (!this.#leads() || this.leader === undefined) return;
    const goal = this.metadata.targetOf(SET) ?? assert.fail();
    const plan = planExit(
      planConfiguration(this.configuration, goal, this.#isCaughtUp),
      this.configuration,
      this.leader.replicaId,
    );
    if (plan.kind === "hand-over" && this.#reaches(this.configuration, "r"))
      this.leader = plan.candidates.find(this.#runs) ?? this.leader;
    if (plan.kind !== "reconfigure") return;
    this.configuration = { ...plan.target, basis: this.#index };
  }

  stepController(): void {
    const { partition, topic } = this.#found;
    if (partition.move === undefined || !this.#leads()) return;
    const { voters, learners, basis = 0 } = this.configuration;
    const members = [...voters, ...learners].map((member) => ({
      ...{ replicaId: member.replicaId, isVoter: voters.includes(member) },
      ...{ isCaughtUp: this.#runs(member), missingBytes: 0 },
    }));
    const reports = new Map([[SET, { replicaSetId: SET, bytes: 0, members, committedBasis: basis }]]);
    const evidence = {
      reports,
      hasLeader: () => true,
      isAlive: (nodeId: NodeId) => !this.dead.has(nodeId),
      hasRoom: () => true,
    };
    this.#apply({
      kind: "advance-moves",
      steps: planSteps([{ partition, move: partition.move, quorums: topic }], evidence),
    });
  }

  get #found() {
    return this.metadata.sections.topics.partitionOf(SET) ?? assert.fail();
  }

  #apply(command: Parameters<MetadataState["apply"]>[0]): void {
    this.metadata.apply(command, 0, ++this.#index);
  }

  /** A replica that no list of the metadata names is deleted, or was on a lost disk. */
  readonly #runs = ({ nodeId, replicaId }: Member): boolean =>
    !this.dead.has(nodeId) && everyReplica(this.#found.partition).some((replica) => replica.replicaId === replicaId);

  readonly #isCaughtUp = (replicaId: ReplicaId): boolean =>
    this.configuration.learners.some((one) => one.replicaId === replicaId && this.#runs(one));

  #reaches(set: QuorumSet, quorum: "w" | "r"): boolean {
    return set.voters.filter(this.#runs).length >= set[quorum];
  }

  /** Elects another leader if necessary and possible. */
  #leads(): boolean {
    const { configuration } = this;
    if (this.leader === undefined || !this.#runs(this.leader))
      this.leader = this.#reaches(configuration, "r") ? configuration.voters.find(this.#runs) : undefined;
    return this.leader !== undefined && this.#reaches(configuration, "w");
  }
}

/**
 * Returns all sequences in which `events` keep their order, with up to `steps` alternating steps of controller and
 * leader between them.
 */
function* schedules(events: readonly string[], steps: number): Iterable<readonly string[]> {
  const [first, ...rest] = events;
  if (first === undefined) return yield [];
  for (const later of schedules(rest, steps)) yield [first, ...later];
  if (steps > 0)
    for (const later of schedules(events, steps - 1)) yield [steps % 2 === 0 ? "controller" : "leader", ...later];
}

const FAILURES = ["disk death return", "disk return death", "return disk death", "death return", "disk return"];

/**
 * Moves the replica of broker 3 to broker 4, which fails. Returns whether the move back has ended, or undefined if the
 * partition has lost its quorum.
 */
function endsAfter(schedule: readonly string[], model: Model, staying: readonly number[]): boolean | undefined {
  const actions: Record<string, () => unknown> = {
    controller: () => model.stepController(),
    leader: () => model.stepLeader(),
    disk: () => model.loseDisk(4),
    death: () => model.dead.add(4),
    return: () => model.moveTo([...staying, 3]),
  };
  model.moveTo([...staying, 4]);
  for (const name of schedule) actions[name]?.();
  for (let round = 0; round < ROUNDS_MAX && model.isMoving; round++) {
    model.stepController();
    model.stepLeader();
  }
  return model.hasQuorum ? !model.isMoving : undefined;
}

for (const [n, w, r] of [
  [1, 1, 1],
  [3, 2, 2],
  [3, 3, 2],
] as const) {
  test(`a move with N=${n}, W=${w} and R=${r} returns to its leaving broker, whenever the new one fails`, () => {
    const staying = [1, 2].slice(0, n - 1);
    const all = FAILURES.flatMap((events) => [...schedules(events.split(" "), 8)]);
    const outcomes = all.map((schedule) => endsAfter(schedule, new Model([...staying, 3], w, r), staying));
    assert.equal(all[outcomes.indexOf(false)]?.join(" "), undefined);
    // Only a set that needs every replica may lose its quorum with one broker.
    assert.equal(outcomes.includes(undefined), w === n);
    assert.ok(outcomes.includes(true));
  });
}
