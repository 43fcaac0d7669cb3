/** Large messages that consist of the smallest items. The mutator does not reach such sizes. */

import assert from "node:assert/strict";
import { test } from "node:test";
import protobuf from "protobufjs";
import { MIB } from "../../src/base/limits.ts";
import { MalformedRequest } from "../../src/wire/method.ts";
import { MalformedError } from "../../src/wire/protobuf/proto-reader.ts";
import { fetchService } from "../../src/wire/services.ts";
import { allServices } from "../support/all-methods.ts";
import { protoRoot, publicProtoFiles } from "../support/load-proto.ts";
import { allocatedDuring, keptUntilRefusal } from "./memory.ts";
import { field, repeated } from "./mutator.ts";
import { attempt, type Target } from "./target.ts";
import { wireTargets } from "./wire-targets.ts";

/**
 * An object takes at least 24 bytes and a slice of a buffer about 100, so no decoder into objects stays near the size
 * of a message of tiny items.
 */
const MEMORY_PER_BYTE_MAX = 48;
const FLOOD_BYTES = MIB;
const EMPTY = Buffer.alloc(0);

/** Returns a message whose innermost field on `path` is repeated until the message has about `bytes`. */
function flood(path: readonly number[], content: Buffer, bytes: number): Buffer {
  const item = field(path.at(-1) as number, content);
  return path
    .slice(0, -1)
    .reduceRight((inner, number) => field(number, inner), repeated(item, Math.floor((bytes - 100) / item.length)));
}

async function assertBounded(what: string, input: Buffer, run: () => Promise<unknown>): Promise<void> {
  const bytesMax = MEMORY_PER_BYTE_MAX * input.length;
  // The exact measurement collects garbage several times, which is slow.
  if ((await allocatedDuring(run, false)) <= bytesMax) return;
  const bytes = await keptUntilRefusal(run);
  assert.ok(bytes <= bytesMax, `${what}: ${input.length} bytes take ${bytes} bytes of memory`);
}

/** Returns the numbers of the fields that lead to each list of a message, with the smallest item of that list. */
function listsOf(type: protobuf.Type): { path: number[]; content: Buffer }[] {
  return type.fieldsArray.flatMap(({ id, repeated: isList, type: kind, resolvedType }) => {
    const inner =
      resolvedType instanceof protobuf.Type
        ? listsOf(resolvedType).map(({ path, content }) => ({ path: [id, ...path], content }))
        : [];
    const isNumber = !(resolvedType instanceof protobuf.Type) && kind !== "string" && kind !== "bytes";
    return isList ? [{ path: [id], content: isNumber ? Buffer.alloc(100, 1) : EMPTY }, ...inner] : inner;
  });
}

const root = new protobuf.Root();
root.resolvePath = (_from, path) => (path.startsWith("google/protobuf/") ? path : `${protoRoot}/${path}`);
root.loadSync([...publicProtoFiles]).resolveAll();

test("no list of any request takes more than a multiple of the request's size", async () => {
  const methods = allServices.flatMap((service): { path: string; requestDeserialize(bytes: Buffer): unknown }[] =>
    Object.values(service),
  );
  let lists = 0;
  for (const { path: name, requestDeserialize } of methods.filter(({ path }) => path.startsWith("/quire.v1."))) {
    const [, service = "", method = ""] = name.split("/");
    for (const { path, content } of listsOf(
      root.lookupService(service).methods[method]?.resolvedRequestType as protobuf.Type,
    )) {
      const input = flood(path, content, FLOOD_BYTES);
      await assertBounded(`${name} ${path}`, input, async () => requestDeserialize(input));
      lists += 1;
    }
  }
  assert.ok(lists >= 30);
});

/** By target: the paths of fields, and the content of the innermost one in hex. */
const FLOODS: Readonly<Record<string, readonly (readonly [path: readonly number[], content?: string])[]>> = {
  ProduceRequest: [
    [[1], "3200"],
    [[1, 8], "1a00"],
  ],
  AppendRequest: [
    [[3], "120100"],
    [[3], "1a00"],
    [[3], "2a00"],
    [[3, 3], "120100"],
  ],
  ProduceResponse: [[[1]]],
  FetchResponse: [[[1]]],
  SubscribeResponse: [[[1, 2]]],
  WorkResponse: [[[1]], [[2]], [[5]]],
  records: [[[1, 3]], [[1, 3], "1200"]],
  "a message between brokers": [[[2], "7200"], [[3, 2]]],
  "a report of completeness": [[[1]], [[2]]],
};

for (const [name, floods] of Object.entries(FLOODS)) {
  test(`${name}: tiny items take no more than a multiple of the message's size`, async () => {
    const target = wireTargets.find((each) => each.name === name) as Target;
    for (const [path, content = ""] of floods) {
      const input = flood(path, Buffer.from(content, "hex"), FLOOD_BYTES);
      await assertBounded(`${path} ${content}`, input, () => attempt(target, input));
    }
  });
}

test("a request that is full of the smallest valid batches is accepted, and one of empty batches is refused", () => {
  const { parse } = wireTargets.find(({ name }) => name === "ProduceRequest") as Target;
  const smallest = Buffer.concat([field(2, Buffer.from("t")), field(6, Buffer.from("28016a020a00", "hex"))]);
  assert.ok((parse(flood([1], smallest, FLOOD_BYTES)) as { batches: unknown[] }).batches.length > 80_000);
  assert.throws(() => parse(flood([1], EMPTY, FLOOD_BYTES)), MalformedError);
});

test("a list is limited, and so cannot be sent with the wrong wire type, which the generated decoder ignores", () => {
  const refusalOf = (item: string): string => {
    const request: unknown = fetchService.ListOffsets.requestDeserialize(repeated(Buffer.from(item, "hex"), 30_000));
    assert.ok(request instanceof MalformedRequest);
    return request.error.message;
  };
  assert.match(refusalOf("0a00"), /with queries, its lists have more than 25000 items/);
  assert.match(refusalOf("0800"), /queries has the wire type 0 instead of 2/);
});
