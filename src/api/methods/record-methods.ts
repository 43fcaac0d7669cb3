import { asProducer, onProducer, onTopic } from "../../server/routing/needs.ts";
import type { Init, SubscribeResponse } from "../../wire/messages/messages.ts";
import { fetchService, produceService } from "../../wire/services.ts";
import { append } from "../append.ts";
import { FETCH_DEADLINE_MS, fetch, listOffsets } from "../fetch-service.ts";
import { FollowStream } from "../follow/follow-stream.ts";
import { initProducer } from "../init-producer.ts";
import { endWithMetadata } from "../lost-metadata.ts";
import { APPEND_MS, bidiStream, LOOKUP_MS, type MethodRow, serverStream, unary } from "../method-row.ts";
import { ProduceStream } from "../produce-stream.ts";
import { bySession, toProduce, toSubscribe } from "../security/needs.ts";
import { ofBatches, ofRecords, READ, REQUEST, writeOf } from "../security/usage.ts";
import { SendStream } from "../send-stream.ts";
import { edgeOfStream } from "../server-edge.ts";
import { SubscribeStream } from "../subscribe-stream.ts";

export const produceMethods: readonly MethodRow[] = [
  bidiStream(produceService.Produce, {
    steps: { batches: toProduce },
    usage: { request: ({ batches }) => writeOf(ofBatches(batches.map(({ batch }) => batch))) },
    ids: ({ batches }) => ({ producers: batches.map(({ batch }) => batch?.producerId ?? 0) }),
    isTunnelled: true,
    contentPath: [1, 6, 13], // batches.batch.records
    open: (edge, stream) => new ProduceStream(edgeOfStream(edge, stream), stream),
  }),
  unary(produceService.Append, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ topic, producerId }, lookup) => [onTopic("write", topic), ...asProducer(lookup, producerId)],
    usage: { request: ({ records }) => writeOf(ofRecords(records)) },
    ids: ({ producerId }) => ({ producers: [producerId] }),
    contentPath: [3, 2], // records.value
    handle: append,
  }),
  bidiStream(produceService.Send, {
    steps: { topic: bySession, partition: "follows", records: "follows", stopOnError: "follows" },
    contentPath: [3, 2], // records.value
    open: (edge, stream) => new SendStream(edge, stream),
  }),
  unary(produceService.InitProducer, {
    deadlineMs: LOOKUP_MS,
    writes: true,
    needs: ({ name }) => (name === "" ? [] : [onProducer(name)]),
    handle: (edge, request, context) => initProducer(edge.producerIds, edge.producerIdRate, request, context),
  }),
];

export const fetchMethods: readonly MethodRow[] = [
  serverStream(fetchService.Follow, {
    needs: bySession,
    open(edge, request, stream) {
      endWithMetadata(edge.view, stream);
      new FollowStream({ edge, memory: edge.subscribeMemory, decoded: edge.decodedBatches }, request, stream);
    },
  }),
  unary(fetchService.Fetch, {
    deadlineMs: FETCH_DEADLINE_MS,
    writes: false,
    needs: ({ topic }) => [onTopic("read", topic)],
    waits: true,
    usage: { request: () => READ, response: ({ batches = [] }) => ofBatches(batches) },
    handle: fetch,
  }),
  bidiStream(fetchService.Subscribe, {
    steps: { add: toSubscribe, seek: "follows", remove: "follows", credit: "follows", grant: "follows" },
    usage: {
      request: ({ step }) => (step === "credit" || step === "grant" ? undefined : REQUEST),
      response: (message: Init<SubscribeResponse>) =>
        "batches" in message ? ofBatches(message.batches?.batches ?? []) : undefined,
    },
    isTunnelled: true,
    open: (edge, stream) => new SubscribeStream(edgeOfStream(edge, stream), edge.subscribeMemory, stream),
  }),
  unary(fetchService.ListOffsets, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: ({ queries }) => queries.map(({ topic }) => onTopic("describe", topic)),
    handle: listOffsets,
  }),
];
