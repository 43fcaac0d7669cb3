/** Declarations in JSON, for the cluster metadata and for messages between brokers. */
import { ownCopy } from "../../../base/own-buffer.ts";
import type { FieldTable } from "./field-table.ts";
import { encodeTable, readTable } from "./table-codec.ts";

interface WithArguments {
  readonly arguments: FieldTable;
}

/** `arguments` is the encoded table in base64. */
export type Packed<Spec extends WithArguments> = Omit<Spec, "arguments"> & { readonly arguments: string };

const NO_ARGUMENTS: FieldTable = [];

export const pack = <Spec extends WithArguments>(spec: Spec): Packed<Spec> => ({
  ...spec,
  arguments: encodeTable(spec.arguments).toString("base64"),
});

export function unpack<Fields extends { readonly arguments: string }>(
  packed: Fields,
): Omit<Fields, "arguments"> & WithArguments {
  if (packed.arguments === "") return { ...packed, arguments: NO_ARGUMENTS };
  // A table lives long and shares the memory of its bytes, which therefore must not come from Node's pool.
  const bytes = ownCopy(Buffer.from(packed.arguments, "base64"));
  return { ...packed, arguments: readTable(bytes) };
}
