import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";

export interface RelayOptions {
  /** The time in milliseconds between looks at the table when no notification arrives. 10 to 60,000; default 1,000. */
  readonly pollMs?: number;
  /**
   * The time in milliseconds after which another relay takes over from one that is dead or paused. 100 to 3,600,000;
   * default 5,000.
   */
  readonly leaseMs?: number;
  /**
   * The time in milliseconds between attempts to deliver a record that Quire has refused. 10 to 86,400,000; default
   * 10,000.
   */
  readonly retryMs?: number;
  /** The time in milliseconds for which delivered records stay in the table. Default: one day. */
  readonly keepMs?: number;
  /** The maximum number of records in one transaction of Quire. 1 to 10,000; default 1,000. */
  readonly recordsMax?: number;
  /** Receives each failure, after which the relay goes on. Default: `process.emitWarning`. */
  readonly onError?: (error: Error) => void;
}

/** @internal */
export type ResolvedRelayOptions = Required<RelayOptions>;

const NUMBERS = {
  pollMs: { value: 1_000, min: 10, max: 60_000 },
  leaseMs: { value: 5_000, min: 100, max: 3_600_000 },
  retryMs: { value: 10_000, min: 10, max: 86_400_000 },
  keepMs: { value: 86_400_000, min: 0, max: 36_500 * 86_400_000 },
  recordsMax: { value: 1_000, min: 1, max: 10_000 },
} as const;

/** @throws QuireError INVALID_SETTING @internal */
export function resolveRelayOptions(given: RelayOptions): ResolvedRelayOptions {
  checkNames("relay", given, [...Object.keys(NUMBERS), "onError"]);
  const numberFor = (name: keyof typeof NUMBERS): number =>
    checkNumber(name, given[name] ?? NUMBERS[name].value, NUMBERS[name]);
  const { onError = (error: Error) => process.emitWarning(error.message, "QuireOutboxWarning") } = given;
  if (typeof onError !== "function") refuse("onError", `onError must be a function, not ${typeof onError}`);
  return {
    pollMs: numberFor("pollMs"),
    leaseMs: numberFor("leaseMs"),
    retryMs: numberFor("retryMs"),
    keepMs: numberFor("keepMs"),
    recordsMax: numberFor("recordsMax"),
    onError,
  };
}
