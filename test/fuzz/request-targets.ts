/**
 * The parser for the headers of a request, which any requester can write. The input has the value of one header on each
 * line.
 */
import { replyAddressOf, requestHeaders } from "../../src/client/request/request-headers.ts";
import type { Target } from "./target.ts";

const HEADERS = requestHeaders({ id: "0b5c7e1a", partition: 11, deadlineMs: 1_800_000_000_000 });

export const requestTargets: readonly Target[] = [
  {
    name: "the headers of a request",
    valid: () => [Buffer.from(HEADERS.map(({ value }) => value).join("\n"))],
    parse(bytes) {
      const values = bytes.toString("latin1").split("\n", HEADERS.length);
      return replyAddressOf(
        values.map((value, at) => ({ key: HEADERS[at]?.key ?? "", value: Buffer.from(value, "latin1") })),
      );
    },
    refusals: ["INVALID_FIELD"],
  },
];
