/** The parsers for RocketMQ's logins, frames, saved half messages and filters. */

import { Metadata } from "@grpc/grpc-js";
import { recordCodec } from "../../../../src/node/record-codec.ts";
import { secretOf } from "../../../../src/protocols/rocketmq/listener/credentials.ts";
import { filterOf } from "../../../../src/protocols/rocketmq/listener/filter.ts";
import { FilterType } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { decodeHalfPage } from "../../../../src/protocols/rocketmq/state/half-captures.ts";
import { parser, WHERE } from "../../../fuzz/filter-targets.ts";
import type { Target } from "../../../fuzz/target.ts";
import { halfMessage } from "../support/half-message.ts";
import { signedHeaders } from "../support/signed-headers.ts";
import { remotingTargets } from "./remoting-targets.ts";

const KEY = { id: "5f1c9a7e20b4d836//Rocketmq", secret: "secret" };

export const rocketmqTargets: readonly Target[] = [
  {
    name: "the signature of a RocketMQ call",
    valid: () =>
      [0, "2027-02-01T07:59:00.5+08:00"].map((time) => Buffer.from(Object.values(signedHeaders(KEY, time)).join("\n"))),
    // The input has the headers `x-mq-date-time` and `authorization`, each on a line.
    parse(bytes) {
      const lines = bytes.toString("latin1").split("\n", 2);
      // `Metadata.set` would refuse most damaged values.
      const headers = Object.assign(new Metadata(), {
        get: (name: string) => (name === "authorization" ? lines.slice(1) : lines),
      });
      return secretOf({ headers })?.().isSignedWith(KEY.secret);
    },
    refusals: ["CREDENTIALS_REFUSED"],
  },
  {
    name: "a page of half messages",
    valid: () => [Buffer.from(JSON.stringify([halfMessage(1)]))],
    parse: (bytes) => decodeHalfPage(bytes, 0, recordCodec),
    refusals: ["INVALID_FIELD"],
  },
  ...remotingTargets,
];

export const rocketmqFilterTargets: readonly Target[] = [
  {
    ...parser(
      "an SQL filter of RocketMQ",
      "where",
      `${WHERE} OR 1 = 1 AND 3L < like /* a */ AND TAGS NOT CONTAINS '%' -- b`,
    ),
    parse: (bytes) => filterOf({ type: FilterType.SQL, expression: bytes.toString() }),
  },
];
