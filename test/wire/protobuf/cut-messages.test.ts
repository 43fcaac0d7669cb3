import assert from "node:assert/strict";
import { test } from "node:test";
import protobuf from "protobufjs";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { MalformedRequest } from "../../../src/wire/method.ts";
import { MalformedError } from "../../../src/wire/protobuf/proto-reader.ts";
import { adminService } from "../../../src/wire/services.ts";
import { healthService } from "../../../src/wire/standard-services.ts";
import { field } from "../../fuzz/mutator.ts";
import { allServices } from "../../support/all-methods.ts";
import { protoRoot, publicProtoFiles } from "../../support/load-proto.ts";

const root = new protobuf.Root();
root.resolvePath = (_from, path) => (path.startsWith("google/protobuf/") ? path : `${protoRoot}/${path}`);
root.loadSync([...publicProtoFiles, "quire/internal/v1/peer.proto"]).resolveAll();

const hex = (text: string): Buffer => Buffer.from(text, "hex");
const tagged = (id: number, wireType: number, value: Buffer): Buffer =>
  Buffer.concat([
    protobuf.Writer.create()
      .uint32(id * 8 + wireType)
      .finish(),
    value,
  ]);
/** By wire type, values that lack their end. */
const CUT_VALUES: Readonly<Record<number, readonly Buffer[]>> = {
  0: [hex("80"), hex("818181")],
  1: [hex("00000000")],
  2: [hex("0361")],
  5: [hex("0000")],
};
/** An unknown field, which a reader that runs past the end of a nested message would take for the missing bytes. */
const FOLLOWING = field(1_000, Buffer.alloc(8));

/** Returns messages in which one value is cut off. The lengths of the messages around it are right. */
function cutMessages(type: protobuf.Type): { path: string; bytes: Buffer }[] {
  return type.fieldsArray.flatMap(({ id, name, repeated, type: kind, resolvedType }) => {
    const wireTypes: Readonly<Record<string, number>> = protobuf.types.basic;
    const wireType = resolvedType instanceof protobuf.Enum ? 0 : (wireTypes[kind] ?? 2);
    const values = CUT_VALUES[wireType] ?? [];
    const around = (inner: Buffer): Buffer => Buffer.concat([field(id, inner), FOLLOWING]);
    const nested = resolvedType instanceof protobuf.Type ? cutMessages(resolvedType) : [];
    return [
      ...values.map((value) => ({ path: name, bytes: tagged(id, wireType, value) })),
      ...(repeated && wireType !== 2
        ? values.map((value) => ({ path: `${name} (packed)`, bytes: around(value) }))
        : []),
      ...nested.map(({ path, bytes }) => ({ path: `${name}.${path}`, bytes: around(bytes) })),
    ];
  });
}

interface Method {
  readonly path: string;
  requestDeserialize(bytes: Buffer): unknown;
  responseDeserialize(bytes: Buffer): unknown;
}

test("a request or a response with a cut value is refused, in every field of every method", () => {
  const { Bulk: _bulk, Control: _control, ...peerCalls } = peerService;
  let messages = 0;
  for (const method of [...allServices, peerCalls].flatMap((service): Method[] => Object.values(service))) {
    const [, service = "", name = ""] = method.path.split("/");
    const { resolvedRequestType, resolvedResponseType } = root.lookupService(service).methods[name] as protobuf.Method;
    for (const { path, bytes } of cutMessages(resolvedRequestType as protobuf.Type)) {
      assert.ok(method.requestDeserialize(bytes) instanceof MalformedRequest, `${path} in the request of ${name}`);
      messages += 1;
    }
    for (const { path, bytes } of cutMessages(resolvedResponseType as protobuf.Type)) {
      assert.throws(() => method.responseDeserialize(bytes), MalformedError, `${path} in the response of ${name}`);
    }
  }
  assert.ok(messages > 500);
});

test("the key and the value of a map's entry are checked too", () => {
  const { responseDeserialize } = healthService.List;
  assert.deepEqual(responseDeserialize(field(1, hex("0a016112020801"))), { statuses: { a: { status: 1 } } });
  for (const entry of ["0a0361", "0a016112020880"])
    assert.throws(() => responseDeserialize(field(1, hex(entry))), MalformedError);
});

test("a name is not read from bytes that only a lenient decoder takes for one, and unknown fields are skipped", () => {
  const { requestDeserialize } = adminService.DeleteTopic;
  const name = Buffer.from("orders").toString("hex");
  const invalid = {
    "a varint": `0806${name}`,
    "a length beyond 32 bits": `0a8680808010${name}`,
    "a padded length": `0a868080808000${name}`,
    "an open group": "13",
  };
  for (const [what, bytes] of Object.entries(invalid))
    assert.ok(requestDeserialize(hex(bytes)) instanceof MalformedRequest, what);
  assert.deepEqual(requestDeserialize(hex(`7b0a01617c780175000000000a06${name}`)), { name: "orders" });
});
