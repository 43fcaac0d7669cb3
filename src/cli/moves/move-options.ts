/** The arguments and options of the commands that change brokers and move partitions. */
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { parseBytes } from "../../base/text/parse-units.ts";
import { connectionOptions } from "../options/connection.ts";
import { dryRunOption, jsonOption, yesOption } from "../options/shared-options.ts";

export const brokerArgument = {
  broker: { type: "string", demandOption: true, describe: "Node id of the broker" },
} as const;

export const waitOption = {
  "no-wait": { type: "boolean", default: false, describe: "Return after the start. The cluster continues by itself" },
} as const;

export const waitOptions = {
  throttle: {
    type: "string",
    requiresArg: true,
    describe: "Limit all moves, also later ones, to this rate for each broker, such as 50MB/s. 0: no throttle",
  },
  ...waitOption,
} as const;

/** `--timeout` limits each request, because a wait for moves can take hours. */
export const waitingConnectionOptions = {
  ...connectionOptions,
  timeout: { ...connectionOptions.timeout, describe: "Give up a request after this time. The wait has no limit" },
} as const;

/** The options of a command that shows a plan, and then carries it out. */
export const planOptions = {
  ...waitOptions,
  ...dryRunOption,
  ...yesOption,
  ...jsonOption,
  ...waitingConnectionOptions,
} as const;

export const removalOptions = {
  "allow-fewer-domains": {
    type: "boolean",
    default: false,
    describe: "Accept that fewer machines or racks remain than a topic has replicas",
  },
  ...planOptions,
} as const;

export const selectionOptions = {
  topic: { type: "string", requiresArg: true, describe: "Only the moves of this topic" },
  partition: { type: "number", requiresArg: true, describe: "With --topic: only the move of this partition" },
} as const;

/** @throws QuireError INVALID_FIELD */
export function selectionFrom({
  topic,
  partition,
}: {
  readonly topic: string | undefined;
  readonly partition: number | undefined;
}): {
  readonly topic?: string;
  readonly partition?: number;
} {
  if (topic === undefined && partition !== undefined)
    throw new QuireError("INVALID_FIELD", "--partition needs --topic");
  return { ...(topic !== undefined && { topic }), ...(partition !== undefined && { partition }) };
}

/** @throws QuireError INVALID_FIELD */
export function nodeIdFrom(text: string): number {
  const nodeId = /^\s*\d+\s*$/.test(text) ? Number(text) : 0;
  if (nodeId >= 1 && nodeId <= limits.nodeIdMax) return nodeId;
  throw new QuireError(
    "INVALID_FIELD",
    `${JSON.stringify(text)} is not a node id; use a number from the column BROKER of quire cluster status`,
  );
}

/**
 * Parses a rate such as `50MB/s` or `50MB`. A number without a unit is refused, because few people mean bytes.
 *
 * @throws QuireError INVALID_FIELD
 */
export function rateFrom(text: string): number {
  const size = text.replace(/\/s$/, "");
  const rate = size === "0" || /b\s*$/i.test(size) ? parseBytes(size) : undefined;
  if (rate === undefined)
    throw new QuireError(
      "INVALID_FIELD",
      `${JSON.stringify(text)} is not a rate; write it like 50MB/s, or 0 for no throttle`,
    );
  return rate;
}

export const throttleFrom = ({ throttle }: { readonly throttle: string | undefined }): number | undefined =>
  throttle === undefined ? undefined : rateFrom(throttle);
