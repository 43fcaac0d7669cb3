/** The parsers for the frames, sends, batches and compressed bodies of Remoting clients. */
import { deflateSync } from "node:zlib";
import { decodeFrame } from "../../../../src/protocols/rocketmq/listener/remoting/frame.ts";
import { isBatch, readBatch, readSend } from "../../../../src/protocols/rocketmq/listener/remoting/read-send.ts";
import { plainBody } from "../../../../src/protocols/rocketmq/listener/remoting/send.ts";
import { recordOf } from "../../../../src/protocols/rocketmq/listener/remoting/sent-message.ts";
import { ConnectionRefusal } from "../../../../src/server/listener/connection-refusal.ts";
import { MalformedError } from "../../../../src/wire/protobuf/proto-reader.ts";
import type { Target } from "../../../fuzz/target.ts";
import { batchBody, frameBytes, propertiesText } from "../support/remoting-frames.ts";

const BODY_BYTES_MAX = 4_096;
const properties = { UNIQ_KEY: "id", KEYS: "[a b", "quire-x": "y" };
const body = batchBody([{ body: "one", properties, flag: 1 }, { body: "two" }]);
const fields = { a: "group", b: "%RETRY%ns%G", e: "1", f: "0", g: "1", h: "0", i: propertiesText(properties), l: "16" };

function frameOf(bytes: Buffer) {
  try {
    return decodeFrame(bytes);
  } catch (thrown) {
    throw thrown instanceof ConnectionRefusal ? new MalformedError(thrown.message) : thrown;
  }
}

export const remotingTargets: readonly Target[] = [
  {
    name: "a Remoting frame with a message or a batch",
    valid: () =>
      [310, 320].flatMap((code) =>
        [false, true].map((isBinary) =>
          frameBytes({ code, opaque: 1, flag: 0, version: 1, remark: "r", fields, body, isBinary }).subarray(4),
        ),
      ),
    parse(bytes) {
      const frame = frameOf(bytes);
      const { message } = readSend(frame, "10.0.0.1:1");
      return (isBatch(frame) ? readBatch(message, BODY_BYTES_MAX) : [message]).map(recordOf);
    },
    refusals: ["malformed", "INVALID_FIELD"],
  },
  {
    name: "a Remoting body with zlib",
    valid: () => [body, Buffer.alloc(BODY_BYTES_MAX)].map((plain) => deflateSync(plain)),
    parse: (bytes) => plainBody(bytes, 1, BODY_BYTES_MAX),
    refusals: ["INVALID_FIELD"],
  },
];
