/** The options and pages of the lists of `MqttAdmin`. */
import { limits } from "../../../base/limits.ts";
import { shown } from "../../../base/shown.ts";
import type { CallLimits } from "../../../client/connection/calls.ts";
import { checkNames, checkNumber, refuse } from "../../../client/options/option-checks.ts";
import type { MqttGaps, MqttMessage, MqttOrder, MqttSelection } from "../model/descriptions.ts";

interface PageOptions extends CallLimits {
  /** `next` of the previous page. */
  readonly after?: string | undefined;
  /** At most 1,000. Default: 100. A page may be shorter although more follow. */
  readonly pageSize?: number | undefined;
}

export interface MqttGroupsOptions extends PageOptions {
  readonly contains?: string | undefined;
  /**
   * Default: `name`. In the other orders, an item whose number changes between two pages may be skipped or repeated.
   */
  readonly order?: MqttOrder | undefined;
}

export interface MqttClientsOptions extends MqttGroupsOptions, MqttSelection {}

export interface MqttRetainedOptions extends PageOptions {
  /** Default: all MQTT topics, including those that begin with `$`. */
  readonly filter?: string | undefined;
  /** Longer payloads are cut. Default: none are. */
  readonly payloadBytesMax?: number | undefined;
}

export interface MqttPage<Item> extends MqttGaps {
  readonly items: readonly Item[];
  /** The number of selected items on all pages. */
  readonly total: number;
  /** The option `after` for the next page. Undefined on the last page. */
  readonly next: string | undefined;
}

export type MqttRetainedPage = Pick<MqttPage<MqttMessage>, "items" | "next">;

const MAXIMA: Readonly<Record<string, number>> = {
  pageSize: limits.pageSize,
  nodeId: limits.nodeIdMax,
  payloadBytesMax: limits.largeBatchBytes,
};

export const checkText = (name: string, value: unknown): string =>
  typeof value === "string" ? value : refuse(name, `${name} is ${shown(value)}; use text`);

/** @throws QuireError INVALID_SETTING */
export function listRequest<Options extends PageOptions>(
  what: string,
  options: Options,
  names: readonly (keyof Options & string)[],
) {
  const fields = [...names, "after", "pageSize"] as const;
  checkNames(what, options, [...fields, "timeoutMs", "signal"]);
  for (const name of fields.filter((field) => options[field] !== undefined)) {
    const max = MAXIMA[name];
    if (max === undefined) checkText(name, options[name]);
    else checkNumber(name, options[name], { min: 1, max });
  }
  return { ...options, pageToken: options.after };
}
