import { Fetch } from "../../protocol/fetch.js";
import { ListOffsets } from "../../protocol/generated/list-offsets.js";
import { OffsetForLeaderEpoch } from "../../protocol/generated/offset-for-leader-epoch.js";
import { Produce } from "../../protocol/produce.js";
import { type KafkaEdge, type ServedApi, serve } from "../server/api.js";
import { FetchHandler } from "./fetch-handler.js";
import { listOffsets, offsetForLeaderEpoch } from "./offset-lookups.js";
import { ProduceHandler } from "./produce-handler.js";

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
