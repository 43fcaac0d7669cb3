import { Fetch } from "../../protocol/fetch.ts";
import { ListOffsets } from "../../protocol/generated/list-offsets.ts";
import { OffsetForLeaderEpoch } from "../../protocol/generated/offset-for-leader-epoch.ts";
import { Produce } from "../../protocol/produce.ts";
import { type KafkaEdge, type ServedApi, serve } from "../server/api.ts";
import { FetchHandler } from "./fetch-handler.ts";
import { listOffsets, offsetForLeaderEpoch } from "./offset-lookups.ts";
import { ProduceHandler } from "./produce-handler.ts";

export function dataApis(edge: KafkaEdge): ServedApi[] {
  const producing = new ProduceHandler(edge);
  const fetching = new FetchHandler(edge);
  return [
    serve(Produce, (request, call) => producing.produce(request, call)),
    serve(Fetch, (request, call) => fetching.fetch(request, call)),
    serve(ListOffsets, (request, call) => listOffsets(edge.routing, request, call)),
    serve(OffsetForLeaderEpoch, (request, call) => offsetForLeaderEpoch(edge.routing, request, call)),
  ];
}
