/** Converts between the types of `cluster/` and the messages with which brokers form a cluster. */
import { encodeListeners, hasListeners, listenersIn } from "../../base/cluster/listener-addresses.ts";
import { QuireError } from "../../base/errors.ts";
import { FIRST_FEATURE_LEVEL } from "../../base/feature-level.ts";
import { nodeId } from "../../base/ids.ts";
import { limits } from "../../base/limits.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { FormationState, ProbeAnswer } from "../cluster/formation/formation-types.ts";
import type { BrokerInfo } from "../cluster/view.ts";
import type { BrokerMessage, ProbeResponse } from "./peer-service.ts";

/** The values of `FormationState` in peer.proto, in order. The first one has the number 1. */
const STATES = ["empty", "joining", "formed"] as const satisfies readonly FormationState[];

export const brokerMessage = (broker: BrokerInfo, featureLevel: number): BrokerMessage => ({
  ...encodeListeners(broker),
  featureLevel,
});

export const probeResponse = ({ broker, featureLevel, state, ...answer }: ProbeAnswer): Init<ProbeResponse> => ({
  ...answer,
  broker: brokerMessage(broker, featureLevel),
  state: STATES.indexOf(state) + 1,
});

/** @throws QuireError UNSUPPORTED, INVALID_FIELD */
export function probeAnswerFrom({
  broker,
  state: stateNumber,
  founders,
  clusterId,
  foundingRecord,
}: ProbeResponse): ProbeAnswer {
  const state = STATES[stateNumber - 1];
  if (state === undefined)
    throw new QuireError(
      "UNSUPPORTED",
      `the broker is in formation state ${stateNumber}, which this release does not know`,
    );
  return {
    broker: brokerInfoFrom(broker),
    featureLevel: featureLevelFrom(broker),
    state,
    founders,
    ...(clusterId !== undefined && { clusterId }),
    ...(foundingRecord !== undefined && { foundingRecord }),
  };
}

export const featureLevelFrom = (broker: BrokerMessage | null): number => broker?.featureLevel || FIRST_FEATURE_LEVEL;

/** @throws QuireError INVALID_FIELD */
export function brokerInfoFrom(broker: BrokerMessage | null): BrokerInfo {
  if (broker === null) throw invalid("broker", "is missing");
  if (broker.nodeId < 1 || broker.nodeId > limits.nodeIdMax)
    throw invalid("broker.node_id", `is ${broker.nodeId}; it must be from 1 to ${limits.nodeIdMax}`);
  const { incarnation, address, peerAddress, rack, machine = "" } = broker;
  for (const [field, value] of Object.entries({ incarnation, address, peer_address: peerAddress }))
    if (value === "") throw invalid(`broker.${field}`, "is empty");
  return {
    nodeId: nodeId(broker.nodeId),
    incarnation,
    address,
    peerAddress,
    rack,
    ...hasListeners(listenersIn(broker)),
    ...(machine !== "" && { machine }),
  };
}

const invalid = (field: string, description: string): QuireError =>
  new QuireError("INVALID_FIELD", `${field} ${description}`, { fields: [{ field, description }] });
