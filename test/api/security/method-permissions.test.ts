/** Compares the rows of all public methods with method-permissions.txt, in which they can be reviewed together. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import protobuf from "protobufjs/light.js";
import type { MethodRow } from "../../../src/api/method-row.ts";
import { bySession, filtered, type Needs } from "../../../src/api/security/needs.ts";
import type { Lookup } from "../../../src/server/routing/needs.ts";
import { services } from "../../../src/wire/descriptors.js";
import { deserialize, typeNamed } from "../../../src/wire/generated-methods.ts";
import { allMethods, isInstalled } from "../../support/all-methods.ts";

const group = { topic: "$queue_topic", name: "$queue_group" };
const lookup = {
  view: { producerName: () => "$producer", topic: () => undefined },
  queues: { view: { group: () => group, groupsOf: () => [], isDeleted: () => false } },
} as unknown as Lookup;
const caller = { principal: "ada", address: "", credential: "password" } as const;

/**
 * Returns a message with every field except booleans. A list has one item, and a `oneof` its first field. A string is
 * the name of its field.
 */
function filled(type: protobuf.Type, outer: readonly protobuf.Type[] = []): Record<string, unknown> {
  const exampleOf = ({ name, type: scalar, resolvedType }: protobuf.Field): unknown => {
    if (resolvedType instanceof protobuf.Type)
      return outer.includes(resolvedType) ? {} : filled(resolvedType, [...outer, type]);
    if (scalar === "string") return /^(token|jobTokens)$/.test(name) ? "1.0.1.0" : `$${name}`;
    return scalar === "bytes" ? Buffer.alloc(1) : Number(scalar !== "bool");
  };
  const fields = type.fieldsArray.filter((field) => !field.map && (field.partOf?.fieldsArray[0] ?? field) === field);
  return Object.fromEntries(
    fields.map((field) => [field.name, field.repeated ? [exampleOf(field)] : exampleOf(field)]),
  );
}

const decoded = (type: protobuf.Type, fields: object): object =>
  deserialize(type, Buffer.from(type.encode(type.fromObject(fields)).finish()));

function needsText(needs: Needs<never>, request: unknown): string {
  if (needs === filtered) return "filtered by the handler";
  if (needs === bySession) return "checked by the handler";
  const permissions = needs(request as never, lookup, caller).map(({ operation, resource, name }) =>
    `${operation} ${resource} ${name}`.trim(),
  );
  return [...new Set(permissions)].join(", ") || "any user";
}

function permissionsText(row: MethodRow, type: protobuf.Type): string {
  if ("needs" in row) return needsText(row.needs, decoded(type, filled(type)));
  const checked = Object.entries(row.steps).filter(([, needs]) => needs !== "follows");
  const stepOf = (name: string): unknown => {
    const step = type.fields[name]?.resolvedType;
    return step instanceof protobuf.Type ? decoded(step, filled(step)) : undefined;
  };
  return checked.map(([name, needs]) => `${name}: ${needsText(needs, stepOf(name))}`).join("; ");
}

function lineOf(row: MethodRow): string {
  const [, service = "", method = ""] = row.method.path.split("/");
  const marks = {
    [row.deadlineMs === undefined ? "stream" : `${row.deadlineMs / 1_000}s`]: true,
    writes: row.writes,
    audited: "change" in row,
    secret: "carriesSecret" in row,
    waits: "waits" in row && row.waits,
    exempt: row.isExempt,
    metered: "usage" in row,
  };
  const shown = Object.keys(marks).filter((mark) => marks[mark]);
  const permissions = permissionsText(row, typeNamed(services[service]?.[method]?.request ?? ""));
  return `${`${service.slice("quire.v1.".length)}.${method}`.padEnd(44)}${shown.join(" ").padEnd(30)}${permissions}`;
}

test("every public method has the reviewed permissions, deadline, audit rule and quota rule", () => {
  const file = readFileSync(new URL("method-permissions.txt", import.meta.url), "utf8");
  const reviewed = file.split(/\r?\n/).filter((line) => /^\w/.test(line) && isInstalled(line));
  const lines = [...allMethods.values()].filter(({ method }) => method.path.startsWith("/quire.v1.")).map(lineOf);
  const without = (all: string[], others: string[]): string[] => all.filter((line) => !others.includes(line));
  assert.deepEqual(without(lines, reviewed), without(reviewed, lines));
});
