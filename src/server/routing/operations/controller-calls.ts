/**
 * The requests about moves, brokers, the object store and versions of the metadata, which only the controller answers.
 */

import type { Permission } from "../../../base/access/access.ts";
import type { NodeId } from "../../../base/ids.ts";
import { runSliced } from "../../../base/scheduler/sliced.ts";
import type { AttachRequest } from "../../../base/topics/stored-topics.ts";
import type { BrokerState, RemovalOptions } from "../../../core/cluster/broker-info.ts";
import type { MoveRequest } from "../../../core/cluster/move-info.ts";
import type { TopicChange, TopicPartition } from "../../../core/cluster/view.ts";
import { onCluster, onTopic, toListMoves } from "../needs.ts";
import type { Routing } from "../routing.ts";
import { describeTopic } from "../topics.ts";
import { brokerProgress } from "./broker-progress.ts";
import { cancelMoves, type MoveSelection, movePage, startMoves } from "./moves.ts";
import { setBrokerState } from "./set-broker-state.ts";
import { type IssuedIds, showsIds } from "./shows-ids.ts";
import { storeOf } from "./store-of.ts";

export type ControllerCalls = ReturnType<typeof defineControllerCalls>;

/** Identifies a state of a topic and of its queue groups. */
export interface TopicVersion {
  readonly topicId: string;
  readonly version: number;
  readonly queuesVersion: number;
}

const alters = { writes: true, needs: (): Permission[] => [onCluster("alter")] };
const describes = { writes: false, needs: (): Permission[] => [onCluster("describe")] };
/** The asking broker only compares the answer with its cluster view. The caller never sees it. */
const compares = { writes: false, needs: (): Permission[] => [] };

export const defineControllerCalls = (routing: Routing) => ({
  ...brokerCalls(routing),
  ...moveCalls(routing),
  ...storeCalls(routing),
  ...metadataCalls(routing),
});

function brokerCalls(routing: Routing) {
  const { peers, view, operationsAdmin: admin } = routing;
  return {
    setBrokerState: peers.define({
      kind: "set-broker-state",
      to: "controller",
      ...alters,
      answer: (request: { readonly nodeId: NodeId; readonly state: BrokerState } & RemovalOptions) =>
        setBrokerState(routing, request),
    }),
    checkRemoval: peers.define({
      kind: "check-removal",
      to: "controller",
      ...alters,
      writes: false,
      answer: (request: { readonly nodeId: NodeId } & RemovalOptions) =>
        void admin.checkRemoval(request.nodeId, request),
    }),
    brokerProgress: peers.define({
      kind: "broker-progress",
      to: "controller",
      ...describes,
      answer: async ({ nodeId }: { readonly nodeId: NodeId }, call) => {
        const { moves } = await admin.listMoves();
        const obstacle = await admin.evacuationObstacle(nodeId);
        return await runSliced(routing.scheduler.of(call), brokerProgress(view, nodeId, moves, obstacle));
      },
    }),
  };
}

function moveCalls(routing: Routing) {
  const { peers, operationsAdmin: admin } = routing;
  return {
    startMoves: peers.define({
      kind: "start-moves",
      to: "controller",
      ...alters,
      answer: (request: { readonly moves: readonly MoveRequest[]; readonly pin: boolean }) =>
        startMoves(routing, request),
    }),
    listMoves: peers.define({
      kind: "list-moves",
      to: "controller",
      writes: false,
      needs: ({ topic }) => [toListMoves(topic)],
      answer: async (request: MoveSelection & { readonly after: TopicPartition | undefined; readonly count: number }) =>
        movePage(await admin.listMoves(), request),
    }),
    cancelMoves: peers.define({
      kind: "cancel-moves",
      to: "controller",
      ...alters,
      answer: (selection: MoveSelection) => cancelMoves(routing, selection),
    }),
    throttleMoves: peers.define({
      kind: "throttle-moves",
      to: "controller",
      ...alters,
      answer: async ({ bytesPerSecond }: { readonly bytesPerSecond: number }) =>
        void (await admin.throttleMoves(bytesPerSecond)),
    }),
  };
}

function storeCalls(routing: Routing) {
  const { peers } = routing;
  const store = { to: "controller", ...alters } as const;
  return {
    describeStore: peers.define({
      kind: "describe-store",
      ...store,
      writes: false,
      answer: ({ afterTopicId }: { readonly afterTopicId: string }) => storeOf(routing).describe(afterTopicId),
    }),
    takeOverStore: peers.define({ kind: "take-over-store", ...store, answer: () => storeOf(routing).takeOver() }),
    attachTopic: peers.define({
      kind: "attach-topic",
      ...store,
      answer: (request: AttachRequest) => storeOf(routing).attach(request),
    }),
  };
}

function metadataCalls(routing: Routing) {
  const { peers, view, operationsAdmin, queuesAdmin } = routing;
  return {
    /** For a change with a condition, for which UpdateTopic has no field. */
    editTopic: peers.define({
      kind: "edit-topic",
      to: "controller",
      writes: true,
      needs: ({ name }) => [onTopic("alter", name)],
      answer: async ({
        name,
        change,
      }: {
        readonly name: string;
        readonly change: Pick<TopicChange, "ifVersion" | "writeQuorum" | "settings">;
      }) => describeTopic(view, await routing.admin.updateTopic(name, change)),
    }),
    describeQuorum: peers.define({
      kind: "describe-quorum",
      to: "controller",
      ...describes,
      answer: () => operationsAdmin.describeQuorum(),
    }),
    groupVersion: peers.define({
      kind: "group-version",
      to: "controller",
      ...compares,
      answer: ({ name }: { readonly name: string }) => operationsAdmin.newestGroupVersion(name),
    }),
    /**
     * Returns null if the topic does not exist. With `confirmed`, a controller that has been replaced does not answer.
     */
    topicVersion: peers.define({
      kind: "topic-version",
      to: "controller",
      ...compares,
      answer: async ({
        name,
        confirmed,
      }: {
        readonly name: string;
        readonly confirmed?: true;
      }): Promise<TopicVersion | null> => {
        if (confirmed === true) await queuesAdmin.confirmController();
        checkController(routing);
        const topic = view.topic(name);
        return topic === undefined
          ? null
          : { topicId: topic.topicId, version: topic.version, queuesVersion: routing.queues.view.version };
      },
    }),
    hasIssued: peers.define({
      kind: "issued-ids",
      to: "controller",
      ...compares,
      answer: (ids: IssuedIds): boolean => {
        checkController(routing);
        return showsIds(routing, ids);
      },
    }),
  };
}

/** Throws unless this broker is the controller and has applied the changes of its predecessors. */
const checkController = ({ queuesAdmin }: Routing): unknown => queuesAdmin.controllerLeadership();
