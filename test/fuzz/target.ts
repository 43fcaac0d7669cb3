import assert from "node:assert/strict";
import { QuireError, type Reason } from "../../src/base/errors.ts";
import { MalformedError } from "../../src/wire/protobuf/proto-reader.ts";
import * as fc from "../support/fast-check.ts";

/** A parser under test. */
export interface Target {
  readonly name: string;
  readonly valid: () => readonly Buffer[] | Promise<readonly Buffer[]>;
  readonly parse: (bytes: Buffer) => unknown;
  /** The errors with which the parser may refuse its input. */
  readonly refusals: readonly (Reason | "malformed")[];
  /** The memory that one byte of input may take, if the format allows more than the default. */
  readonly memoryPerByte?: number;
  /** The short-lived objects that one byte of input may cause in addition. Default: none. */
  readonly garbagePerByte?: number;
  /** Corrects the checksums in damaged bytes, so that the code behind the checksums is reached too. */
  readonly reseal?: (bytes: Buffer) => void;
}

export const samples = <Value>(arbitrary: fc.Arbitrary<Value>): Promise<Value[]> =>
  fc.sample(arbitrary, { seed: 1, numRuns: 30 });

/** Returns the result of the parser, or its error. Fails if the error is not one of its refusals. */
export async function attempt({ parse, refusals }: Target, bytes: Buffer): Promise<unknown> {
  try {
    return await parse(bytes);
  } catch (thrown) {
    const cause = thrown instanceof QuireError ? thrown.cause : undefined;
    // Some parsers wrap whatever they catch, which would hide a fault of theirs.
    assert.ok(!(cause instanceof TypeError), `${thrown} hides a TypeError`);
    if (
      !refusals.some(
        (refusal) =>
          (thrown instanceof QuireError ? thrown.reason : thrown instanceof MalformedError && "malformed") === refusal,
      )
    )
      throw thrown;
    return thrown;
  }
}
