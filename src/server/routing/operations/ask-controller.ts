import { unreachable } from "../../../base/assert.js";
import { type CallContext, countdown } from "../../../base/call-context.js";
import { OPERATIONS_LEVEL } from "../../../base/feature-level.js";
import { operationsNotEnabled } from "../../../base/refusals.js";
import type { ClusterView } from "../../../core/cluster/view.js";
import { changeAsController } from "../../../protocols/amqp/service/topology/change-as-controller.js";
import type { Routing } from "../routing.js";
import { checkReady, describeTopic } from "../topics.js";
import { brokerProgress } from "./broker-progress.js";
import { type Answers, type ControllerRequest, isRead, type TopicVersion } from "./controller-request.js";
import { cancelMoves, movePage, startMoves } from "./moves.js";
import { setBrokerState } from "./set-broker-state.js";
import { showsIds } from "./shows-ids.js";
import { storeOf } from "./store-of.js";

/** The maximum time for the answer of the controller and for the missing changes together. */
export const CATCH_UP_MS_MAX = 2_000;

/** @throws QuireError NOT_READY, FEATURE_LEVEL_UNSUPPORTED */
export function checkOperationsEnabled(view: ClusterView): void {
  checkReady(view);
  if (view.featureLevel < OPERATIONS_LEVEL) throw operationsNotEnabled(view.featureLevel);
}

/** Answers a request through the controller. @throws QuireError the errors of `OperationsAdmin` */
export async function askController<Request extends ControllerRequest>(
  routing: Routing,
  request: Request,
  context: CallContext,
): Promise<Answers[Request["kind"]]> {
  checkOperationsEnabled(routing.view);
  const answer = await routing.forwarder.run<unknown>(context, {
    to: "controller",
    writes: !isRead(request),
    local: () => answerAsController(routing, request),
    remote: (broker) => broker.askController(request),
  });
  // The cast is safe, because `answerAsController` has answered a request of this kind.
  return answer as Answers[Request["kind"]];
}

/**
 * Asks for a version with which the cluster view is to catch up within `remainingMs`. `newest` is undefined if the controller is unknown or does not answer in
 * time, and below feature level 6.
 */
export async function askVersion<Request extends Extract<ControllerRequest, { kind: "group-version" | "topic-version" }>>(
  routing: Routing,
  request: Request,
  context: CallContext,
): Promise<{ readonly newest: Answers[Request["kind"]] | undefined; readonly remainingMs: () => number }> {
  const remainingMs = countdown(routing.clock, Math.min(CATCH_UP_MS_MAX, context.remainingMs() * 0.5));
  if (routing.view.controller === undefined) return { newest: undefined, remainingMs };
  return { newest: await askController(routing, request, { ...context, remainingMs }).catch(() => undefined), remainingMs };
}

/** @throws QuireError NOT_LEADER, LEADER_UNKNOWN or NOT_READY unless this broker is the controller */
export async function answerAsController(routing: Routing, request: ControllerRequest): Promise<Answers[keyof Answers]> {
  const { view, operationsAdmin: admin } = routing;
  switch (request.kind) {
    case "set-broker-state":
      await setBrokerState(routing, request);
      return null;
    case "check-removal":
      admin.checkRemoval(request.nodeId, request);
      return null;
    case "broker-progress":
      return brokerProgress(view, request.nodeId, (await admin.listMoves()).moves, admin.evacuationObstacle(request.nodeId));
    case "start-moves":
      await startMoves(routing, request);
      return null;
    case "list-moves":
      return movePage(await admin.listMoves(), request);
    case "cancel-moves":
      return await cancelMoves(routing, request);
    case "throttle-moves":
      await admin.throttleMoves(request.bytesPerSecond);
      return null;
    case "group-version":
      return await admin.newestGroupVersion(request.name);
    case "issued-ids":
      // Throws unless this broker is the controller and has applied the changes of its predecessors.
      routing.queuesAdmin.controllerTerm();
      return showsIds(routing, request);
    case "change-amqp":
      return await changeAsController(routing, request.command);
    case "amqp-version":
      return await routing.amqp.leaseHolders.grant(request.holder);
    case "amqp-leases":
      return await routing.amqp.leaseHolders.remainingMs(request.holders);
    case "change-mqtt":
      return await admin.changeMqtt(request.command);
    case "metadata-index":
      return await admin.newestMetadataIndex();
    case "describe-quorum":
      return await admin.describeQuorum();
    case "describe-store":
      return await storeOf(routing).describe(request.afterTopicId);
    case "take-over-store":
      return await storeOf(routing).takeOver();
    case "attach-topic":
      return await storeOf(routing).attach(request);
    case "edit-topic":
      return describeTopic(view, await routing.admin.updateTopic(request.name, request.change));
    case "topic-version":
      if (request.confirmed === true) await routing.queuesAdmin.confirmController();
      return topicVersion(routing, request.name);
    default:
      return unreachable(request);
  }
}

function topicVersion({ view, queues, queuesAdmin }: Routing, name: string): TopicVersion | null {
  // Throws unless this broker is the controller and has applied the changes of its predecessors.
  queuesAdmin.controllerTerm();
  const topic = view.topic(name);
  return topic === undefined ? null : { topicId: topic.topicId, version: topic.version, queuesVersion: queues.view.version };
}
