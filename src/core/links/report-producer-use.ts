import type { ProducerNamesAdmin } from "../cluster/controller/producers-admin.ts";
import type { ClusterView } from "../cluster/view.ts";
import type { PeerClient } from "./peer-client.ts";
import { peerService } from "./peer-service.ts";

interface ReportProducerUseOptions {
  readonly view: ClusterView;
  /** The controller component of this broker. It refuses changes while this broker is not the controller. */
  readonly local: Pick<ProducerNamesAdmin, "recordProducerUse">;
  readonly peerClient: PeerClient;
}

const TIMEOUT_MS = 5_000;

/**
 * Records the use of named producers through the controller, which may be this broker.
 * @throws QuireError if the controller is unknown, refuses or does not answer. It is safe to repeat the report
 */
export async function reportProducerUse(
  { view, local, peerClient }: ReportProducerUseOptions,
  producerIds: readonly number[],
): Promise<void> {
  const other =
    view.controller === undefined || view.controller === view.self ? undefined : view.broker(view.controller);
  if (other === undefined) await local.recordProducerUse(producerIds);
  else
    await peerClient.call(
      other.peerAddress,
      peerService.RecordProducerUse,
      { producerIds },
      { nodeId: other.nodeId, timeoutMs: TIMEOUT_MS },
    );
}
