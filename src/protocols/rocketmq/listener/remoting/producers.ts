/** The producer groups of each connection, through which leaders ask for the outcomes of half messages. */
import type { CallContext } from "../../../../base/call-context.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import type { LiveProducer, Sender } from "../../service/live-producers.ts";
import { type HalfMessage, halfLimits } from "../../state/half-messages-port.ts";
import { LocalHalfMessages } from "../../state/local-half-messages.ts";
import { RequestCode } from "./command.ts";
import type { Peer, RemotingEdge } from "./edge.ts";
import { BROKER_NAME } from "./names.ts";
import { offsetMessageId, positionOf } from "./position.ts";
import { Property } from "./properties.ts";
import { storedMessage } from "./stored-message.ts";
import { clientTransactionId } from "./transaction-id.ts";

/** Further groups of a connection are not asked through it. */
const GROUPS_MAX = 1_000;
/** The `sysFlag` of a half message. */
const PREPARED = 4;

class ConnectedProducer implements LiveProducer {
  /** The client's address until its first heartbeat. */
  clientId: string;
  /** The latest request, which has the login. */
  call: CallContext;
  readonly groups = new Set<string>();
  readonly #edge: RemotingEdge;
  readonly #peer: Peer;

  constructor(edge: RemotingEdge, peer: Peer, call: CallContext) {
    this.#edge = edge;
    this.#peer = peer;
    this.clientId = peer.address;
    this.call = call;
    peer.onClose(edge.routing.liveProducers.add(this));
  }

  readonly knows = (_topic: string, { producerGroup }: Sender): boolean =>
    producerGroup !== undefined && this.groups.has(producerGroup);

  join(group: string): void {
    if (this.groups.size < GROUPS_MAX && group.length <= halfLimits.textLength) this.groups.add(group);
  }

  /** A client finds the producer by the message's group, and gives its checker the message id as the transaction id. */
  ask({ topic, partition }: TopicPartition, half: HalfMessage): boolean {
    const { routing, storeHost } = this.#edge;
    const record = { ...routing.dataPlane.parts.get(LocalHalfMessages).recordOf(half), timestampMs: half.storedMs };
    const place = { partition, offset: 0 };
    const position = positionOf(place);
    const transactionId = clientTransactionId(topic, half.transactionId);
    const properties = {
      // Go 2.1.2 does not read the header's field, and would answer with the message id.
      [Property.transactionId]: transactionId,
      [Property.isPrepared]: "true",
      [Property.producerGroup]: half.producerGroup ?? "",
      [Property.checks]: String(half.checks + 1),
    };
    const fields = {
      topic: half.sentTo,
      bname: BROKER_NAME,
      transactionId,
      msgId: half.messageId,
      offsetMsgId: offsetMessageId(storeHost, position),
      commitLogOffset: position,
      tranStateTableOffset: 0,
    };
    const at = { ...place, topic, clientTopic: half.sentTo, storeHost, sysFlag: PREPARED, properties };
    const message = storedMessage(record, at);
    return this.#peer.send(RequestCode.CHECK_TRANSACTION_STATE, fields, message);
  }
}

const slot = (): { producer?: ConnectedProducer } => ({});

function producerOf(edge: RemotingEdge, peer: Peer, call: CallContext): ConnectedProducer {
  const held = peer.state(slot);
  held.producer ??= new ConnectedProducer(edge, peer, call);
  held.producer.call = call;
  return held.producer;
}

/** A heartbeat names all producer groups of its client. */
export function producersHeard(
  edge: RemotingEdge,
  peer: Peer,
  call: CallContext,
  { clientId, groups }: { readonly clientId: string; readonly groups: readonly string[] },
): void {
  const producer = producerOf(edge, peer, call);
  producer.clientId = clientId.slice(0, halfLimits.textLength);
  producer.groups.clear();
  for (const group of groups) producer.join(group);
}

/** Returns the client's id. A producer's first heartbeat comes up to 30 s after its first message. */
export function producerSent(edge: RemotingEdge, peer: Peer, call: CallContext, group: string): string {
  const producer = producerOf(edge, peer, call);
  producer.join(group);
  return producer.clientId;
}

export const producerLeft = (peer: Peer, group: string): void => void peer.state(slot).producer?.groups.delete(group);
