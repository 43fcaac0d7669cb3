import assert from "node:assert/strict";
import { test } from "node:test";
import { inRanges, parseRange } from "../../../src/base/address-ranges.ts";
import { parseProxyHeader } from "../../../src/wire/proxy/proxy-header.ts";
import { binaryHeader, VALID_HEADERS } from "./headers.ts";

test("a header is incomplete until its last byte, and takes no byte after it", () => {
  for (const [header, client] of VALID_HEADERS) {
    for (let end = 0; end < header.length; end++)
      assert.equal(parseProxyHeader(header.subarray(0, end)).kind, "incomplete");
    const expected = { kind: "complete", bytes: header.length, ...(client && { client }) };
    assert.deepEqual(parseProxyHeader(Buffer.concat([header, header])), expected);
  }
});

test("other bytes are refused, and a long header before it has arrived", () => {
  for (const bytes of [
    "\x10",
    "POST /",
    "PROXY TCP4 ::1 ::1 1 2\r\n",
    "PROXY TCP4 192.0.2.256 192.0.2.1 1 2\r\n",
    "PROXY TCP4 192.0.2.7 192.0.2.1 65536 2\r\n",
    "PROXY TCP6 fe80::1%lo ::1 1 2\r\n",
    "PROXY UNKNOWN ".padEnd(107, "a"),
    binaryHeader(0x11, 0x00),
    binaryHeader(0x22, 0x00),
    binaryHeader(0x21, 0x11, "00".repeat(11)),
    binaryHeader(0x21, 0x21, "00".repeat(35)),
    binaryHeader(0x21, 0x12, "00".repeat(36)),
    binaryHeader(0x20, 0x00, "00".repeat(4_081)).subarray(0, 16),
  ])
    assert.equal(parseProxyHeader(Buffer.from(bytes)).kind, "invalid", JSON.stringify(bytes.toString()));
});

test("ranges cover their addresses, also mapped ones, and no others", () => {
  const covers = inRanges(["10.0.0.5", "10.0.1.0/28", "2001:db8::/32"]);
  const listed = ["10.0.0.5", "10.0.1.15", "::ffff:10.0.1.1", "2001:db8::1"];
  assert.deepEqual([...listed, "10.0.0.6", "10.0.1.16", "::1", "2001:db9::1"].filter(covers), listed);
  for (const text of ["", "host", "10.0.0.0/33", "10.0.0.0/", "::/129"]) assert.equal(parseRange(text), undefined);
});
