/**
 * Finds the subscriptions of a stream that the `Tunnel` passes on. Its handler runs on another broker, which does not
 * have the client's connection. A subscription is listed from its request on. If the other broker refuses it, the end
 * of the subscription or of the stream removes it again.
 */

import type { ConnectionSubscription } from "../../base/connections/connection-description.js";
import { groupSubscription, queueSubscription, topicSubscription } from "../../base/connections/subscription-log.js";
import { limits } from "../../base/limits.js";
import { isTopicName } from "../../base/names.js";
import type { LocalQueues } from "../../core/broker/queues/local-queues.js";
import type { ActiveCall } from "../../server/listener/grpc/active-call.js";
import type { JoinRequest } from "../../wire/generated/messages.js";
import type { WorkRequest } from "../../wire/messages/work-messages.js";
import type { ProduceRequest, SubscribeRequest, SubscribeResponse } from "../../wire/messages/messages.js";
import { fetchService, groupService, produceService, queueService } from "../../wire/services.js";
import { noteBatch } from "./keyed-writes.js";

/** Sees the messages of a stream in both directions. */
export interface MessageObserver {
  request(message: unknown): void;
  response?(message: unknown): void;
}

/** Returns undefined for a stream without subscriptions. */
export function tunnelledSubscriptions(
  call: ActiveCall,
  queues: Pick<LocalQueues, "view">,
): MessageObserver | undefined {
  if (call.method === fetchService.Subscribe.path) return ofSubscribe(call);
  if (call.method === produceService.Produce.path) {
    return {
      request({ batches }: ProduceRequest) {
        for (const batch of batches) if (isTopicName(batch.topic)) noteBatch(call.context, batch);
      },
    };
  }
  if (call.method === groupService.Join.path) {
    return ofFirst(call, (message: JoinRequest) =>
      message.step === "enter" && message.enter.group.length <= limits.topicNameLength
        ? groupSubscription(message.enter.group)
        : undefined,
    );
  }
  if (call.method !== queueService.Work.path) return undefined;
  let queueId = 0;
  // This broker may learn of a new queue group only after the stream has opened.
  return ofFirst(call, ({ open }: WorkRequest) => {
    queueId = open?.queueId ?? queueId;
    const group = queues.view.group(queueId);
    return group && queueSubscription(group);
  });
}

/** For a stream with one subscription, which lasts until the stream ends. */
function ofFirst<Request>(
  call: ActiveCall,
  find: (message: Request) => ConnectionSubscription | undefined,
): MessageObserver {
  let release: (() => void) | undefined;
  call.onEnd(() => release?.());
  return {
    request(message: Request) {
      const subscription = release === undefined ? find(message) : undefined;
      if (subscription !== undefined) release = call.context.subscriptions?.hold(subscription);
    },
  };
}

function ofSubscribe(call: ActiveCall): MessageObserver {
  const releases = new Map<number, (() => void) | undefined>();
  call.onEnd(() => {
    for (const release of releases.values()) release?.();
  });
  return {
    request(message: SubscribeRequest) {
      if (message.step !== "add" || releases.size >= limits.subscriptionsPerStream) return;
      const { subscriptionId, topic } = message.add;
      if (isTopicName(topic) && !releases.has(subscriptionId))
        releases.set(subscriptionId, call.context.subscriptions?.hold(topicSubscription(topic)));
    },
    response(message: SubscribeResponse) {
      if (message.step !== "end") return;
      releases.get(message.end.subscriptionId)?.();
      releases.delete(message.end.subscriptionId);
    },
  };
}
