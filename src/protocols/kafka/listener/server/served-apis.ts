import { adminApis } from "../admin/admin-apis.js";
import { operatorApis } from "../admin/operator-apis.js";
import { consumerGroupApis } from "../consumer-groups/consumer-group-apis.js";
import { dataApis } from "../data/data-apis.js";
import { groupApis } from "../groups/group-apis.js";
import { shareGroupApis } from "../share-groups/share-group-apis.js";
import { transactionApis } from "../transactions/transaction-apis.js";
import type { KafkaEdge, ServedApi } from "./api.js";
import { metadataApis } from "./metadata-apis.js";

/** The listener itself answers ApiVersions and the requests of SASL. */
export const servedApis = (edge: KafkaEdge): ServedApi[] => [
  // One line for each area.
  ...adminApis(edge),
  ...operatorApis(edge),
  ...consumerGroupApis(edge),
  ...dataApis(edge),
  ...groupApis(edge),
  ...metadataApis(edge),
  ...shareGroupApis(edge),
  ...transactionApis(edge),
];
