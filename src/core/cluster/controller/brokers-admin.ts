import { Slots } from "../../../base/algorithms/slots.ts";
import { encodeListeners, PROTOCOL_NAME } from "../../../base/cluster/listener-addresses.ts";
import { QuireError } from "../../../base/errors.ts";
import { FEATURE_LEVEL_MIN, NEWEST_FEATURE_LEVEL } from "../../../base/feature-level.ts";
import type { NodeId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import type { Sliced } from "../../../base/scheduler/sliced.ts";
import type { BrokerState, BrokersAdmin, RemovalOptions } from "../broker-info.ts";
import { checkDomainsStay, checkEnoughStay, checkSuccessor, unfitSuccessor } from "../metadata/check-leaving.ts";
import type { MoveRequest } from "../move-info.ts";
import { currentEvacuation, currentPlan } from "../moves/current-plan.ts";
import { planResumption, planSuccession, type Sizes } from "../moves/plan-evacuation.ts";
import type { BrokerInfo, BrokerRegistration, ClusterAdmin, ClusterView } from "../view.ts";
import type { ControllerOptions } from "./controller.ts";
import type { MetadataLeader } from "./metadata-leader.ts";
import { movesAdmin } from "./moves-admin.ts";

type Options = Pick<ControllerOptions, "view" | "machine" | "logger" | "reportMoves" | "hasRoom" | "scheduler">;

/**
 * The maximum number of brokers that an error message names. Messages are cut to about a kilobyte when they are sent.
 */
const BROKERS_NAMED_MAX = 10;

export interface EvacuationAdmin {
  /** Starts moves for the partitions that would otherwise keep a replica on a leaving broker. */
  evacuate(sizes: Sizes | undefined): Promise<void>;
}

export function brokersAdmin(
  leader: MetadataLeader,
  options: Options,
): BrokersAdmin & EvacuationAdmin & Pick<ClusterAdmin, "registerBroker" | "raiseFeatureLevel"> {
  // Evacuations, successions and resumptions take turns. Otherwise a move off a broker could be stored after the
  // resumption has ended the others, and outlive the removal.
  const turn = new Slots(1);
  const inTurn = async (task: () => Promise<void>): Promise<void> => {
    await turn.acquire();
    await task().finally(() => turn.release());
  };
  return {
    async registerBroker(broker, featureLevel) {
      leader.check();
      return await register(leader, options, broker, featureLevel);
    },
    raiseFeatureLevel: () => leader.confirmRefusals(() => raiseFeatureLevel(leader, options)),
    setBrokerState(nodeId, state, { successor, allowFewerDomains } = {}) {
      const set = (): Promise<void> =>
        leader.confirmRefusals(() => setState(leader, options, { nodeId, state, successor, allowFewerDomains }));
      return state === "active" || successor !== undefined ? inTurn(set) : set();
    },
    checkRemoval(nodeId, removal) {
      leader.check();
      checkRemoval(options, nodeId, removal);
    },
    evacuate: (sizes) => inTurn(async () => await startMoves(leader, options, await currentEvacuation(options, sizes))),
  };
}

async function startMoves(leader: MetadataLeader, options: Options, moves: readonly MoveRequest[]): Promise<void> {
  if (moves.length > 0) await movesAdmin(leader, options).startMoves(moves);
}

function checkRemoval({ machine }: Options, nodeId: NodeId, removal: RemovalOptions): void {
  const { brokers, topics } = machine.state.sections;
  if (!brokers.all.has(nodeId)) return;
  if (removal.successor !== undefined) checkSuccessor({ nodeId, successor: removal.successor }, brokers.all);
  checkEnoughStay(nodeId, brokers.all.values(), topics.all.values());
  if (removal.allowFewerDomains !== true)
    checkDomainsStay(nodeId, {
      brokers: brokers.all.values(),
      topics: topics.all.values(),
      voters: brokers.voters.length,
    });
}

interface StateRequest extends RemovalOptions {
  readonly nodeId: NodeId;
  readonly state: BrokerState;
}

async function setState(leader: MetadataLeader, options: Options, request: StateRequest): Promise<void> {
  const { nodeId, state, successor } = request;
  const { view, hasRoom, logger } = options;
  if (successor !== undefined && successor !== view.broker(nodeId)?.successor) {
    if (state !== "leaving") throw unfitSuccessor(nodeId, successor, "only a leaving broker has a successor");
    if (successor !== nodeId && view.broker(successor) !== undefined && !view.isAlive(successor))
      throw unfitSuccessor(nodeId, successor, "it is not connected; start it first, or choose another broker");
  }
  const isResumed = state === "active" && view.broker(nodeId)?.state === "leaving";
  const start = async (plan: Sliced<MoveRequest[]>): Promise<void> =>
    await startMoves(leader, options, await currentPlan(options, plan));
  // The moves end first, because a retry after a failure of the controller cannot tell that an active broker was
  // leaving.
  if (isResumed) await start(planResumption(view, hasRoom, nodeId));
  const removal = {
    ...(successor !== undefined && { successor }),
    ...(request.allowFewerDomains !== true && { keepsDomains: true as const }),
  };
  await leader.propose({ kind: "set-broker-state", nodeId, state, ...(state === "leaving" && removal) });
  logger.info({ nodeId, state, successor }, "state of a broker set");
  // Another request may have started moves off the broker before the state was stored.
  if (isResumed) await start(planResumption(view, hasRoom, nodeId));
  else if (successor !== undefined) await start(planSuccession(view, hasRoom, nodeId));
}

async function register(
  leader: MetadataLeader,
  { view, logger }: Options,
  broker: BrokerInfo,
  featureLevel: number,
): Promise<BrokerRegistration> {
  checkBroker(broker);
  if (featureLevel < view.featureLevel) throw tooOld(broker.nodeId, featureLevel, view.featureLevel);
  const former = view.broker(broker.nodeId);
  if (former !== undefined && former.incarnation !== broker.incarnation && isRunning(former, view)) {
    throw new QuireError(
      "CONFLICT",
      `a broker with node id ${broker.nodeId} and another disk is already running at ${former.peerAddress}; ` +
        "give each broker its own node id. If the other broker has just stopped, try again in a second",
      { details: { nodeId: broker.nodeId, peerAddress: former.peerAddress }, retryAfterMs: 1_000 },
    );
  }
  const registration = await leader.propose({
    kind: "register-broker",
    broker: encodeListeners(broker),
    featureLevel: view.featureLevel,
  });
  logger.info(
    { nodeId: broker.nodeId, incarnation: broker.incarnation, former: former?.incarnation, ...registration },
    "broker registered",
  );
  return registration;
}

const isRunning = ({ nodeId, incarnation }: BrokerInfo, view: Options["view"]): boolean =>
  nodeId === view.self || view.linkedIncarnation(nodeId) === incarnation;

async function raiseFeatureLevel(leader: MetadataLeader, { view, machine, logger }: Options): Promise<number> {
  const before = machine.state.sections.featureLevel.level;
  if (before >= NEWEST_FEATURE_LEVEL) return before;
  // No broker serves below the minimum, so waiting for a dead one would keep the whole cluster down.
  const isUpgrade = before >= FEATURE_LEVEL_MIN;
  if (isUpgrade) checkFeatureLevelSupport(view, NEWEST_FEATURE_LEVEL);
  const incarnations = view.brokers().map(({ incarnation }) => incarnation);
  await leader.propose({
    kind: "raise-feature-level",
    featureLevel: isUpgrade ? NEWEST_FEATURE_LEVEL : FEATURE_LEVEL_MIN,
    incarnations,
  });
  logger.info({ featureLevel: view.featureLevel, before }, "feature level raised");
  return view.featureLevel;
}

/**
 * @throws QuireError FEATURE_LEVEL_UNSUPPORTED if a broker is not connected or does not support the level. The error
 *   names these brokers
 */
export function checkFeatureLevelSupport(view: ClusterView, featureLevel: number): void {
  const problems: string[] = [];
  const nodeIds: NodeId[] = [];
  for (const { nodeId, peerAddress } of view.brokers()) {
    const supported = view.featureLevelOf(nodeId);
    if (supported !== undefined && supported >= featureLevel) continue;
    nodeIds.push(nodeId);
    problems.push(
      `broker ${nodeId} at ${peerAddress} ` +
        `${supported === undefined ? "is not connected" : `supports only level ${supported}`}`,
    );
  }
  if (problems.length === 0) return;
  const more = problems.length - BROKERS_NAMED_MAX;
  const named = [...problems.slice(0, BROKERS_NAMED_MAX), ...(more > 0 ? [`and ${more} more`] : [])].join(", ");
  throw new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `the cluster's feature level cannot be raised to ${featureLevel}: ${named}; upgrade and start these brokers, ` +
      "then try again. To replace a broker that is permanently lost, start a new broker with the same node id",
    { details: { featureLevel, brokers: nodeIds.join(",") } },
  );
}

const tooOld = (nodeId: NodeId, supported: number, featureLevel: number): QuireError =>
  new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `broker ${nodeId} supports feature level ${supported}; ` +
      `the cluster has level ${featureLevel}: upgrade broker ${nodeId}`,
    { details: { featureLevel, brokers: nodeId } },
  );

function checkBroker(broker: BrokerInfo): void {
  const refuse = (field: string, description: string): never => {
    throw new QuireError("INVALID_FIELD", `${field} ${description}`, { fields: [{ field, description }] });
  };
  if (!Number.isInteger(broker.nodeId) || broker.nodeId < 1 || broker.nodeId > limits.nodeIdMax)
    refuse("node_id", `is ${broker.nodeId}; it must be a whole number from 1 to ${limits.nodeIdMax}`);
  const listeners = Object.entries(broker.listeners ?? {});
  if (listeners.length > limits.listenersPerBroker)
    refuse("listeners", `has ${listeners.length} entries; the limit is ${limits.listenersPerBroker}`);
  // The controller stores a protocol that it does not know, because the broker may run a newer release.
  if (!listeners.every(([name]) => PROTOCOL_NAME.test(name)))
    refuse("listeners", "has a name that is not 1 to 15 lower-case letters and digits");
  for (const [field, text, min] of [
    ["incarnation", broker.incarnation, 1],
    ["address", broker.address, 3],
    ["peer_address", broker.peerAddress, 3],
    ...listeners.map(([name, address]) => [`listeners.${name}`, address, 3] as const),
    ["rack", broker.rack, 0],
    ["machine", broker.machine ?? "", 0],
  ] as const) {
    if (text.length < min || text.length > 255)
      refuse(field, `has ${text.length} characters; it must have ${min} to 255`);
  }
}
