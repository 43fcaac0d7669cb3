/** Asks all brokers for their views of the cluster. `merge-views.ts` decides what the answers mean. */

import { linkProblems } from "../../base/cluster/broken-links.ts";
import { toQuireError } from "../../base/errors.ts";
import { notConnected } from "../../base/refusals.ts";
import { abortable, anySignal, pause } from "../../base/waiting.ts";
import { callUnary } from "../../wire/call.ts";
import type { DescribeClusterRequest, DescribeClusterResponse } from "../../wire/generated/messages.ts";
import { clusterService, statisticsService } from "../../wire/services.ts";
import { type CallLimits, LIMIT_NAMES } from "../connection/calls.ts";
import type { Connections } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import { checkNames } from "../options/option-checks.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { clusterDescription } from "./cluster-description.ts";
import { type ClusterStatistics, clusterStatistics, type Problem } from "./cluster-statistics.ts";
import {
  type BrokerView,
  chooseExaminers,
  connectivityAmong,
  isUpheld,
  type MergedViews,
  mergeViews,
} from "./merge-views.ts";

/**
 * The state of the cluster, according to all brokers that have answered. A broker is `alive` if it has answered, or if
 * one that has answered reaches it. A partition is leaderless only if none of them knows a leader.
 */
export interface ClusterStatus extends MergedViews, Pick<ClusterStatistics, "shortenedProblemKinds"> {
  /** What needs attention, the critical problems first. */
  readonly problems: readonly Problem[];
  /** Present if `problems` is incomplete, because a broker that runs has not reported: the reason. */
  readonly problemsUnknown?: string;
}

interface StatusParts {
  readonly options: Pick<ClientOptions, "brokers" | "direct" | "requestTimeoutMs">;
  readonly ports: Pick<ClientPorts, "clock">;
  readonly metadata: Metadata;
  readonly connections: Connections;
  readonly closing: AbortSignal;
}

/** A view, and the address at which this client has got it. */
interface Answer extends BrokerView {
  readonly address: string;
}

type Limits = Required<CallLimits>;
interface Reported extends Pick<ClusterStatus, "problems" | "shortenedProblemKinds" | "problemsUnknown"> {
  /** The connected brokers whose reports are not among the sources of the problems. */
  readonly unreported: readonly number[];
}

/** The time limit for a view without the conditions of replicas, which a broker has in its memory. */
const VIEW_MS_MAX = 2_000;
/** A broker that has not answered after this time is also asked through another one. */
const DETOUR_AFTER_MS = 250;
/** A broker collects the reports of the others again after a second. */
const NEW_REPORTS_AFTER_MS = 1_100;

/** Implements `Quire.status`. @internal */
export async function clusterStatus(parts: StatusParts, given: CallLimits): Promise<ClusterStatus> {
  checkNames("status", given, LIMIT_NAMES);
  const signal = anySignal(given.signal, parts.closing);
  const limits = { timeoutMs: given.timeoutMs ?? parts.options.requestTimeoutMs, signal };
  let views = await askEverybody(parts, limits);
  const examiners = chooseExaminers(views);
  const [examined, firstReported] = await Promise.all([
    examine(parts, examiners, limits),
    askForProblems(parts, examiners[0]?.address, limits),
  ]);
  // A broker that has started or died between two answers looks like a broken link, but not twice.
  const isInDoubt = [views, [...views, ...examined]].some(
    (some) => connectivityAmong(examined[0].cluster.brokers, some).brokenLinks.length > 0,
  );
  if (isInDoubt) views = await askEverybody(parts, limits);
  given.signal?.throwIfAborted();
  const merged = mergeViews(examined, views.length > 0 ? views : examined);
  const askAgain = (): Promise<Reported> => askForProblems(parts, examiners[0]?.address, limits);
  const reported = await completed(firstReported, merged, () =>
    pause(parts.ports.clock, NEW_REPORTS_AFTER_MS, signal).then(askAgain),
  );
  given.signal?.throwIfAborted();
  const upheld = reported.problems.filter((problem) => isUpheld(problem, merged));
  const ofLinks = problemsOfLinks(merged, reported.problems, parts.ports.clock.wallMs());
  return { ...merged, ...reported, problems: [...ofLinks, ...upheld] };
}

/** Returns one view of each broker that answers in time, directly or through another broker. */
async function askEverybody(parts: StatusParts, { timeoutMs, signal: cancelled }: Limits): Promise<Answer[]> {
  const { options, metadata, ports } = parts;
  const ended = new AbortController();
  const signal = anySignal(cancelled, ended.signal);
  const limits = { timeoutMs: Math.min(timeoutMs, VIEW_MS_MAX), signal };
  const ask = (address: string, nodeId: number): Promise<Answer> =>
    askAt(parts, address, { nodeId, skipReplicas: true }, limits);
  const brokers = metadata.cache.brokers();
  const direct = brokers.map(({ address, nodeId }) => ({ nodeId, answer: ask(address, nodeId) }));
  const entries = options.brokers.filter((entry) => brokers.every(({ address }) => address !== entry));
  const firstHand = [...direct.map(({ answer }) => answer), ...entries.map((entry) => ask(entry, 0))];
  const askThroughOther = async (nodeId: number, answer: Promise<Answer>): Promise<Answer> => {
    await Promise.race([Promise.allSettled([answer]), pause(ports.clock, DETOUR_AFTER_MS, signal)]);
    signal.throwIfAborted();
    const other = await Promise.any([answer, ...firstHand.map(async (view) => ifConnected(await view, nodeId))]);
    return other.nodeId === nodeId ? other : await ask(other.address, nodeId);
  };
  const timer = ports.clock.after(limits.timeoutMs, () => ended.abort());
  // Every promise gets a handler now, because the loser of a race fails later.
  void Promise.allSettled(firstHand);
  const outcomes = await Promise.allSettled(
    direct.map(({ nodeId, answer }) => Promise.any([answer, askThroughOther(nodeId, answer)])),
  );
  timer.cancel();
  ended.abort();
  return outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? outcome.value : []));
}

function ifConnected(view: Answer, nodeId: number): Answer {
  if (view.cluster.brokers.some((broker) => broker.nodeId === nodeId && broker.alive)) return view;
  throw notConnected(nodeId);
}

/** Makes a single attempt. Fails unless the answer is the view of the wanted broker. */
async function askAt(
  { ports, metadata, connections }: StatusParts,
  address: string,
  request: DescribeClusterRequest,
  { timeoutMs, signal }: Limits,
): Promise<Answer> {
  const deadline = ports.clock.wallMs() + timeoutMs;
  const client = await abortable(connections.ready(address, "control", timeoutMs), signal);
  const response = await callUnary(client, clusterService.DescribeCluster, request, { deadline, signal });
  // An address that the brokers advertise, such as localhost, may lead to another cluster from here.
  const isOwnCluster = response.clusterId === metadata.cache.clusterId;
  const isWantedBroker = request.nodeId === 0 || response.answeredByNodeId === request.nodeId;
  if (!isOwnCluster || !isWantedBroker) throw notConnected(request.nodeId);
  return { ...viewOf(response), address };
}

const viewOf = (response: DescribeClusterResponse): BrokerView => ({
  nodeId: response.answeredByNodeId,
  cluster: clusterDescription(response),
  oneWayNodeIds: response.oneWayNodeIds,
  leaderlessIds: response.leaderlessIds,
  highestId: response.highestId,
});

/**
 * Asks the chosen brokers for the conditions of the replicas. Without the answer of the first one, asks any broker with
 * the usual retries, whose error then explains the failure.
 */
async function examine(
  parts: StatusParts,
  examiners: readonly Answer[],
  limits: Limits,
): Promise<[BrokerView, ...BrokerView[]]> {
  const [first, ...others] = await Promise.all(
    examiners.map(({ address, nodeId }) =>
      askAt(parts, address, { nodeId, skipReplicas: false }, limits).catch(() => undefined),
    ),
  );
  return [
    first ?? viewOf(await parts.metadata.calls.call(clusterService.DescribeCluster, {}, limits)),
    ...others.filter((view) => view !== undefined),
  ];
}

async function askForProblems({ metadata }: StatusParts, first: string | undefined, limits: Limits): Promise<Reported> {
  try {
    const response = await metadata.calls.callAt(first, statisticsService.GetClusterStatistics, {}, limits);
    const { problems, shortenedProblemKinds } = clusterStatistics(response);
    const unreported = response.brokers.flatMap(({ nodeId, alive, reported }) => (alive && !reported ? nodeId : []));
    return { problems, unreported, ...(shortenedProblemKinds && { shortenedProblemKinds }) };
  } catch (thrown) {
    // The rest of the status matters most when a cluster is in trouble.
    return { problems: [], unreported: [], problemsUnknown: toQuireError(thrown).message };
  }
}

/**
 * Only a broker itself knows that it has lost records or damaged data, so the problems are unknown without its report.
 * A busy broker gets a second chance.
 */
async function completed(
  first: Reported,
  { brokers }: MergedViews,
  askAgain: () => Promise<Reported>,
): Promise<Omit<Reported, "unreported">> {
  const missingIn = (unreported: readonly number[]): number[] =>
    brokers.flatMap(({ nodeId, alive }) => (alive && unreported.includes(nodeId) ? nodeId : []));
  const { unreported, ...reported } = missingIn(first.unreported).length === 0 ? first : await askAgain();
  const missing = missingIn(unreported);
  if (missing.length === 0) return reported;
  const who = missing.length === 1 ? `broker ${missing[0]} has` : `brokers ${missing.join(", ")} have`;
  return { ...reported, problemsUnknown: `${who} not reported, which is normal during a start; ask again` };
}

function problemsOfLinks(
  { brokenLinks, brokers }: MergedViews,
  reported: readonly Problem[],
  nowMs: number,
): Problem[] {
  const peerAddressOf = (nodeId: number): string =>
    brokers.find((broker) => broker.nodeId === nodeId)?.peerAddress ?? `broker ${nodeId}`;
  return linkProblems(brokenLinks, peerAddressOf).map(({ nodeIds: [nodeId], summary, remedy }) => ({
    kind: "LINK_BROKEN",
    severity: "critical",
    summary,
    remedy,
    sinceMs: reported.find((known) => known.summary === summary)?.sinceMs ?? nowMs,
    nodeId,
    topic: undefined,
    group: undefined,
  }));
}
