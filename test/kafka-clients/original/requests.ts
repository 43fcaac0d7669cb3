/** Turns the plans and roles of a step into the values of one side. */
import { kafkaBatch, resealed } from "../../support/kafka-records.ts";
import { type BatchPlan, type Bytes, type Damage, OWN, type Role } from "./step.ts";

/** The time of a record that names none. It is the same for both sides, and too recent for retention. */
export const BASE_MS = Date.now() - 60_000;

export function resolved(value: unknown, name: string, roles: ReadonlyMap<string, unknown>): unknown {
  if (typeof value === "string") return value.replaceAll(OWN, name);
  if (Array.isArray(value)) return value.map((item) => resolved(item, name, roles));
  if (typeof value !== "object" || value === null || Buffer.isBuffer(value)) return value;
  if ("role" in value) {
    const { role, or, plus } = value as Role;
    const known = roles.get(role) ?? or;
    return plus === undefined ? resolved(known, name, roles) : Number(known) + plus;
  }
  const entries = Object.entries(value).map(([key, item]) => [key, resolved(item, name, roles)]);
  return "batch" in value ? batchOf(Object.fromEntries(entries)) : Object.fromEntries(entries);
}

const bytesOf = (bytes: Bytes): Buffer | null =>
  bytes === null ? null : typeof bytes === "number" ? Buffer.alloc(bytes, "quire") : Buffer.from(bytes);

const changed = (batch: Buffer, change: (batch: Buffer) => unknown): Buffer => {
  change(batch);
  return batch;
};

const DAMAGES: Readonly<Record<Damage, (batch: Buffer) => Buffer>> = {
  checksum: (batch) => changed(batch, () => batch.writeInt32BE(~batch.readInt32BE(17), 17)),
  cut: (batch) => batch.subarray(0, -1),
  count: (batch) => resealed(changed(batch, () => batch.writeInt32BE(batch.readInt32BE(57) + 1, 57))),
  twice: (batch) => Buffer.concat([batch, batch]),
  magic: (batch) => changed(batch, () => batch.writeInt8(3, 16)),
  baseOffset: (batch) => changed(batch, () => batch.writeBigInt64BE(7n)),
};

function batchOf({ batch, producer, damage, ...options }: BatchPlan): Buffer {
  const records = batch.map(({ key, value, timestampMs = BASE_MS, headers = [] }) => ({
    key: bytesOf(key),
    value: bytesOf(value),
    timestampMs: Number(timestampMs),
    headers: headers.map(([name, bytes]) => ({ key: Buffer.from(name), value: bytesOf(bytes) })),
  }));
  const bytes = kafkaBatch(records, {
    ...options,
    ...(producer && { producer: producer as [number, number, number] }),
  });
  return damage === undefined ? bytes : DAMAGES[damage](bytes);
}
