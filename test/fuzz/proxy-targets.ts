/** The parser for the headers of load balancers. */
import assert from "node:assert/strict";
import { isIP } from "node:net";
import { parseProxyHeader } from "../../src/wire/proxy/proxy-header.ts";
import { VALID_HEADERS } from "../wire/proxy/headers.ts";
import type { Target } from "./target.ts";

export const proxyTargets: readonly Target[] = [
  {
    name: "a PROXY header",
    valid: () => VALID_HEADERS.map(([header]) => header),
    parse(bytes) {
      const header = parseProxyHeader(bytes);
      if (header.kind !== "complete") return header;
      assert.ok(header.bytes <= bytes.length);
      assert.ok(header.client === undefined || isIP(header.client.host) !== 0);
      return header;
    },
    refusals: [],
  },
];
