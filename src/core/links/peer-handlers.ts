import type * as grpc from "@grpc/grpc-js";
import type { OpenBytePipe, PipeRpc } from "../../base/byte-pipe.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import type { ReplicaSetId } from "../../base/ids.ts";
import { isForwarded } from "../../wire/forwarding.ts";
import type { Handlers } from "../../wire/method.ts";
import { connectionOf } from "../../wire/server/call-connection.ts";
import { toServiceError } from "../../wire/status.ts";
import { certifiedNodeIds } from "../../wire/tls/connection-security.ts";
import type { CompletenessReport } from "../cluster/completeness.ts";
import type { FormationHandler } from "../cluster/formation/formation-types.ts";
import type { GroupChange, GroupInfo } from "../cluster/group-info.ts";
import { decodeCommand } from "../cluster/metadata/metadata-command.ts";
import type { MoveReporter } from "../cluster/moves/move-report.ts";
import type { BrokerRegistration, ClusterAdmin } from "../cluster/view.ts";
import type {
  BrokerReport,
  HistoryQuery,
  PartitionReport,
  PartitionsQuery,
  RowsCursor,
  RowsPage,
  SubjectValues,
} from "./broker-report.ts";
import type { Callers } from "./callers.ts";
import { checkClaim } from "./check-claim.ts";
import { brokerInfoFrom, featureLevelFrom, probeResponse } from "./formation-messages.ts";
import type { GrpcFormationPeers } from "./grpc-formation-peers.ts";
import type { IncomingCall } from "./incoming-stream.ts";
import type { PeerNetwork } from "./peer-network.ts";
import { acceptedPipe } from "./peer-pipes.ts";
import type { BrokerMessage, ChangeGroupResponse, PeerService, StreamKind } from "./peer-service.ts";

/** The changes to the cluster metadata that other brokers can request. */
export interface PeerAdmin extends Pick<ClusterAdmin, "registerBroker"> {
  changeGroup(change: GroupChange): Promise<GroupInfo>;
  deleteGroup(name: string, version?: number): Promise<void>;
  recordProducerUse(producerIds: readonly number[]): Promise<void>;
}

/** Reports the statistics of this broker. */
export interface OwnStatistics {
  report(after: RowsCursor): Promise<BrokerReport & { readonly rows: RowsPage }>;
  rows(after: RowsCursor): RowsPage;
  partitions(query: PartitionsQuery): readonly PartitionReport[];
  history(query: HistoryQuery): readonly SubjectValues[];
}

type PipeServer = (pipe: OpenBytePipe) => void;

/** The components that answer other brokers. Each function returns undefined until this broker belongs to a cluster. */
export interface PeerHandlersOptions {
  readonly formation: FormationHandler;
  /** Absent if this broker ignores the calls of running clusters. */
  readonly callers?: Callers;
  readonly network: () => PeerNetwork | undefined;
  readonly admin: () => PeerAdmin | undefined;
  /** Returns the peer address of the controller. Undefined if this broker is the controller, or knows no controller. */
  readonly controllerPeerAddress: () => string | undefined;
  /** Whether a broker belongs to this cluster. */
  readonly isMember: (nodeId: number) => boolean;
  readonly completeness: () => { report(ids: readonly ReplicaSetId[]): Promise<CompletenessReport> } | undefined;
  readonly moves: () => Pick<MoveReporter, "report"> | undefined;
  readonly statistics: () => OwnStatistics | undefined;
  readonly pipeServer?: (rpc: PipeRpc) => PipeServer | undefined;
  readonly peers: Pick<GrpcFormationPeers, "forwardRegister">;
}

const notInCluster = (): QuireError =>
  new QuireError("NOT_READY", "this broker does not belong to a cluster yet; try again", { retryAfterMs: 200 });

export function createPeerHandlers(options: PeerHandlersOptions): Handlers<PeerService> {
  const accept = (kind: StreamKind, call: IncomingCall): void => {
    const network = options.network();
    if (network !== undefined) network.accept(kind, call);
    else if (options.callers !== undefined) options.callers.refuseStream(kind, call, notInCluster());
    else call.emit("error", toServiceError(notInCluster()));
  };
  return {
    Bulk: (call) => accept("bulk", call),
    Control: (call) => accept("control", call),
    Probe: (call, done) =>
      answer(done, async () => {
        options.callers?.note(call.request.caller ?? "");
        return probeResponse(options.formation.onProbe());
      }),
    Found: (call, done) =>
      answer(done, async () => {
        await options.formation.onFound(call.request.foundingRecord);
        return {};
      }),
    RegisterBroker: (call, done) => answer(done, () => register(options, call.request.broker, call.metadata)),
    ChangeGroup: (call, done) => answer(done, () => changeGroup(options, call.request.command)),
    DeleteGroup: (call, done) =>
      answer(done, async () => {
        const { group, version } = call.request;
        await adminOf(options).deleteGroup(group, version === 0 ? undefined : version);
        return {};
      }),
    RecordProducerUse: (call, done) =>
      answer(done, async () => {
        await adminOf(options).recordProducerUse(call.request.producerIds);
        return {};
      }),
    ReportCompleteness: (call, done) =>
      answer(done, async () => {
        const completeness = options.completeness();
        if (completeness === undefined) throw notInCluster();
        return await completeness.report(call.request);
      }),
    ReportMoves: (call, done) =>
      answer(done, async () => ({ reports: options.moves()?.report(call.request.replicaSetIds) ?? [] })),
    ReportStatistics: (call, done) =>
      answer(done, async () => {
        const { after } = call.request;
        // A broker of release 0.5.0 sends none while it replays old metadata.
        if (after === null) throw new QuireError("NOT_READY", "the request has no cursor", { retryAfterMs: 200 });
        return await statisticsOf(options).report(after);
      }),
    ReportRows: (call, done) => answer(done, async () => statisticsOf(options).rows(call.request)),
    ReportPartitions: (call, done) =>
      answer(done, async () => ({ partitions: statisticsOf(options).partitions(call.request) })),
    ReportHistory: (call, done) =>
      answer(done, async () => ({ subjects: statisticsOf(options).history(call.request) })),
    Relay: (call) => servePipe(call, options.pipeServer?.("Relay")),
    MqttPipe: (call) => servePipe(call, options.pipeServer?.("MqttPipe")),
  };
}

function servePipe(call: Parameters<typeof acceptedPipe>[0], server: PipeServer | undefined): void {
  if (server === undefined) call.emit("error", toServiceError(notInCluster()));
  else server(acceptedPipe(call));
}

function answer<Response>(done: grpc.sendUnaryData<Response>, work: () => Promise<Response>): void {
  const run = async (): Promise<Response> => work();
  run().then(
    (response) => done(null, response),
    (thrown) => done(toServiceError(thrown)),
  );
}

/** Registers a broker, or forwards the request to the controller. A forwarded request is not forwarded again. */
async function register(
  options: PeerHandlersOptions,
  message: BrokerMessage | null,
  headers: grpc.Metadata,
): Promise<BrokerRegistration> {
  const broker = brokerInfoFrom(message);
  const featureLevel = featureLevelFrom(message);
  const admin = adminOf(options);
  const wasForwarded = isForwarded(headers);
  const certified = certifiedNodeIds(connectionOf(headers));
  // A member that forwards a registration has checked the certificate of the broker that registers.
  if (!(wasForwarded && certified.some((id) => options.isMember(id))))
    checkClaim({ claimed: broker.nodeId, certified });
  try {
    return await admin.registerBroker(broker, featureLevel);
  } catch (thrown) {
    const error = toQuireError(thrown);
    const controller = options.controllerPeerAddress();
    if (wasForwarded || controller === undefined || error.retry !== "refresh") throw error;
    return options.peers.forwardRegister(controller, broker, featureLevel);
  }
}

/**
 * Changes a consumer group if this broker is the controller. Otherwise refuses the request and does not forward it,
 * because the sender can find the controller itself.
 */
async function changeGroup(options: PeerHandlersOptions, body: Buffer): Promise<ChangeGroupResponse> {
  const command = decodeCommand(body);
  if (command.kind !== "change-group")
    throw new QuireError("INVALID_FIELD", `command is ${command.kind}; it must be change-group`);
  const { generation, begunAfter } = await adminOf(options).changeGroup(command.change);
  return { generation, begunAfter };
}

function statisticsOf(options: PeerHandlersOptions): OwnStatistics {
  const statistics = options.statistics();
  if (statistics === undefined) throw notInCluster();
  return statistics;
}

function adminOf(options: PeerHandlersOptions): PeerAdmin {
  const admin = options.admin();
  if (admin === undefined) throw notInCluster();
  return admin;
}
