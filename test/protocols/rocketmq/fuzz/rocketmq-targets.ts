/** The parser for the login of a RocketMQ call. The input has the headers `x-mq-date-time` and `authorization`, each on a line. */
import { Metadata } from "@grpc/grpc-js";
import { secretOf } from "../../../../src/protocols/rocketmq/listener/credentials.js";
import type { Target } from "../../../fuzz/target.js";
import { signedHeaders } from "../support/signed-headers.js";

const KEY = { id: "5f1c9a7e20b4d836//Rocketmq", secret: "secret" };

export const signatureTargets: readonly Target[] = [
  {
    name: "the signature of a RocketMQ call",
    valid: () => [0, "2027-02-01T07:59:00.5+08:00"].map((time) => Buffer.from(Object.values(signedHeaders(KEY, time)).join("\n"))),
    parse(bytes) {
      const lines = bytes.toString("latin1").split("\n", 2);
      // `Metadata.set` would refuse most damaged values.
      const headers = Object.assign(new Metadata(), { get: (name: string) => (name === "authorization" ? lines.slice(1) : lines) });
      return secretOf({ headers })?.().isSignedWith(KEY.secret);
    },
    refusals: ["CREDENTIALS_REFUSED"],
  },
];
