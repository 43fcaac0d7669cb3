/**
 * Finds the subscriptions of a stream that the `Tunnel` passes on. Its handler runs on another broker, which does not
 * have the client's connection. A subscription is listed from its request on. If the other broker refuses it, the end
 * of the subscription or of the stream removes it again.
 */

import type { ConnectionSubscription } from "../../base/connections/connection-description.ts";
import { groupSubscription, queueSubscription, topicSubscription } from "../../base/connections/subscription-log.ts";
import { limits } from "../../base/limits.ts";
import { isTopicName } from "../../base/names.ts";
import type { LocalQueues } from "../../core/broker/queues/local-queues.ts";
import type { ActiveCall } from "../../server/listener/grpc/active-call.ts";
import type { JoinRequest } from "../../wire/generated/messages.ts";
import type {
  ProduceRequest,
  ProduceResponse,
  SubscribeRequest,
  SubscribeResponse,
} from "../../wire/messages/messages.ts";
import type { WorkRequest } from "../../wire/messages/work-messages.ts";
import { fetchService, groupService, produceService, queueService } from "../../wire/services.ts";
import { noteBatch } from "./keyed-writes.ts";
import { SubscribeCount } from "./subscribe-counts.ts";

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
  if (call.method === produceService.Produce.path) return ofProduce(call);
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

/** The other broker stops reading while too many batches lack their outcome, which bounds `unanswered`. */
function ofProduce({ context }: ActiveCall): MessageObserver {
  const unanswered = new Map<number, { readonly topic: string; readonly records: number }>();
  return {
    request({ batches }: ProduceRequest) {
      for (const each of batches) {
        if (!isTopicName(each.topic)) continue;
        noteBatch(context, each);
        unanswered.set(each.correlationId, { topic: each.topic, records: each.batch?.recordCount ?? 0 });
      }
    },
    response({ results }: ProduceResponse) {
      for (const { correlationId, error } of results) {
        const batch = unanswered.get(correlationId);
        unanswered.delete(correlationId);
        if (batch !== undefined && !error) context.subscriptions?.wrote(batch.topic, batch.records);
      }
    },
  };
}

function ofSubscribe(call: ActiveCall): MessageObserver {
  const log = call.context.subscriptions;
  const open = new Map<number, { readonly count: SubscribeCount; readonly release: (() => void) | undefined }>();
  const end = (subscriptionId: number): void => {
    open.get(subscriptionId)?.release?.();
    open.get(subscriptionId)?.count.close();
    open.delete(subscriptionId);
  };
  call.onEnd(() => {
    for (const subscriptionId of open.keys()) end(subscriptionId);
  });
  return {
    request(message: SubscribeRequest) {
      if (message.step !== "add" || open.size >= limits.subscriptionsPerStream) return;
      const { subscriptionId, topic } = message.add;
      if (!isTopicName(topic) || open.has(subscriptionId)) return;
      const count = new SubscribeCount(log, message.add);
      open.set(subscriptionId, { count, release: log?.hold(topicSubscription(topic)) });
    },
    response(message: SubscribeResponse) {
      if (message.step === "end") end(message.end.subscriptionId);
      else if (message.step === "started") open.get(message.started.subscriptionId)?.count.observe(message);
      else if (message.step === "caughtUp") open.get(message.caughtUp.subscriptionId)?.count.observe(message);
      else if (message.step === "batches") open.get(message.batches.subscriptionId)?.count.observe(message);
    },
  };
}
