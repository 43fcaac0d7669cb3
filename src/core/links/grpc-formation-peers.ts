import { Metadata } from "@grpc/grpc-js";
import { NEWEST_FEATURE_LEVEL } from "../../base/feature-level.ts";
import { replicaId } from "../../base/ids.ts";
import { forwardingHeaders } from "../../wire/forwarding.ts";
import type { FormationPeers, ProbeAnswer } from "../cluster/formation/formation-types.ts";
import type { FoundingPeer } from "../cluster/formation/peer-list.ts";
import type { BrokerInfo, BrokerRegistration } from "../cluster/view.ts";
import { brokerMessage, probeAnswerFrom } from "./formation-messages.ts";
import type { PeerClient } from "./peer-client.ts";
import { type BrokerMessage, peerService } from "./peer-service.ts";

const TIMEOUT_MS = 5_000;

/** Sends the requests with which brokers form a cluster, join it, and register new addresses. */
export class GrpcFormationPeers implements FormationPeers {
  readonly #client: PeerClient;

  constructor(client: PeerClient) {
    this.#client = client;
  }

  async probe(peerAddress: string, nodeId?: number): Promise<ProbeAnswer> {
    return probeAnswerFrom(
      await this.#client.call(peerAddress, peerService.Probe, {}, { nodeId, timeoutMs: TIMEOUT_MS }),
    );
  }

  /** A probe that tells a founder about the cluster of the broker at `caller`. */
  async call(
    { peerAddress, nodeId }: FoundingPeer,
    { caller, timeoutMs }: { readonly caller: string; readonly timeoutMs: number },
  ): Promise<ProbeAnswer> {
    return probeAnswerFrom(await this.#client.call(peerAddress, peerService.Probe, { caller }, { nodeId, timeoutMs }));
  }

  async found(peerAddress: string, foundingRecord: Buffer, nodeId?: number): Promise<void> {
    await this.#client.call(peerAddress, peerService.Found, { foundingRecord }, { nodeId, timeoutMs: TIMEOUT_MS });
  }

  register(peerAddress: string, broker: BrokerInfo): Promise<BrokerRegistration> {
    return this.#register(peerAddress, brokerMessage(broker, NEWEST_FEATURE_LEVEL), new Metadata());
  }

  forwardRegister(controllerAddress: string, broker: BrokerInfo, featureLevel: number): Promise<BrokerRegistration> {
    return this.#register(controllerAddress, brokerMessage(broker, featureLevel), forwardingHeaders());
  }

  async #register(address: string, broker: BrokerMessage, metadata: Metadata): Promise<BrokerRegistration> {
    const { metadataReplicaId } = await this.#client.call(
      address,
      peerService.RegisterBroker,
      { broker },
      { timeoutMs: TIMEOUT_MS, metadata },
    );
    return { metadataReplicaId: replicaId(metadataReplicaId) };
  }
}
