/** All differences from RocketMQ that are on purpose. The scenarios with real clients refer to these rows too. */
import type { DifferenceList } from "../../support/finder/difference.ts";
import { GRPC_ROWS } from "./grpc-rows.ts";
import { MESSAGE_ROWS } from "./message-rows.ts";
import { REMOTING_ROWS } from "./remoting-rows.ts";
import type { Row } from "./row.ts";

export const ROWS: readonly Row[] = [MESSAGE_ROWS, REMOTING_ROWS, GRPC_ROWS].flatMap((rows) => Object.values(rows));

export const DIFFERENCES: DifferenceList = {
  title: "RocketMQ",
  introduction:
    "The original is RocketMQ 5.5.1 with its proxy, SQL92 filters, recalls and topics of mixed types. Both sides have " +
    "the same size limit, delay levels and times of transaction checks, and neither creates topics or needs a login. " +
    "The [RocketMQ reference](docs/reference/rocketmq.md) has Quire's limits.",
  rows: ROWS,
};
