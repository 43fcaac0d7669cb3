/** The settings of a queue group as the texts of a form, and back. */
import { normalFilter } from "../../../base/filters/filter.js";
import { QUEUE_NUMBERS } from "../../../base/queues/queue-settings.js";
import type { QueueOptions, QueueSummary } from "../../../client/index.js";
import { COUNT, DURATION, type Quantity, SIZE } from "./quantities.js";

interface Setting {
  /** The place in `QueueOptions`. */
  readonly path: keyof QueueOptions | `${keyof QueueOptions}.${string}`;
  readonly label: string;
  readonly quantity?: Quantity;
  readonly options?: Readonly<Record<string, string>>;
  /** The meaning of an empty field, which stands for 0 in a quantity. */
  readonly placeholder?: string;
}

const limitsAt = (name: "limits" | "tenantLimits"): readonly Setting[] => [
  { path: `${name}.concurrency`, label: "Jobs at once", quantity: COUNT, placeholder: "no limit" },
  { path: `${name}.rate`, label: "Starts per period", quantity: COUNT, placeholder: "no limit" },
  { path: `${name}.ratePeriodMs`, label: "Period", quantity: DURATION },
];

/** `order` is missing, because it cannot change. */
export const SETTING_GROUPS: readonly {
  readonly title: string;
  readonly note?: string;
  readonly settings: readonly Setting[];
}[] = [
  {
    title: "Retries",
    settings: [
      { path: "retries.attempts", label: "Attempts", quantity: COUNT },
      { path: "retries.delayMsMin", label: "First delay", quantity: DURATION },
      { path: "retries.delayMsMax", label: "Longest delay", quantity: DURATION },
      { path: "retries.lostLeases", label: "Lost leases", quantity: COUNT },
    ],
  },
  { title: "Limits of the group", settings: limitsAt("limits") },
  {
    title: "Limits of each tenant",
    note: "A job without a tenant counts for its key. All jobs with neither are one tenant.",
    settings: limitsAt("tenantLimits"),
  },
  {
    title: "Finished jobs and their results",
    note: "A lower limit deletes the oldest results.",
    settings: [
      { path: "keepFinished.ms", label: "Keep for", quantity: DURATION, placeholder: "not kept" },
      { path: "keepFinished.bytes", label: "Size per partition", quantity: SIZE },
    ],
  },
  {
    title: "Dead letters",
    settings: [
      { path: "deadLetterTopic", label: "Topic" },
      {
        path: "onExpiry",
        label: "Expired jobs",
        options: { deadLetter: "become dead letters", discard: "are discarded" },
      },
      { path: "afterDeadLetter", label: "Later jobs of the key", options: { pass: "pass", hold: "wait" } },
    ],
  },
  {
    title: "Filter",
    note: "Records that do not match are skipped and never return. This includes waiting jobs.",
    settings: [
      { path: "filter.key", label: "Key pattern", placeholder: "any key" },
      { path: "filter.separator", label: "Separator", placeholder: "." },
      { path: "filter.where", label: "Header condition", placeholder: "any headers" },
    ],
  },
  {
    title: "Workers",
    note: "Retention discards the jobs of an abandoned group.",
    settings: [
      { path: "abandonAfterMs", label: "Abandon without a worker after", quantity: DURATION, placeholder: "never" },
      {
        path: "strict",
        label: "Commit each lease first (strict)",
        options: { false: "only with an order or a limit", true: "always" },
      },
    ],
  },
];

const SETTINGS = SETTING_GROUPS.flatMap(({ settings }) => settings);

/** The text of each setting, by its path. */
type QueueForm = Readonly<Record<string, string>>;

/**
 * A summary omits these settings while they are off, although the cluster may store other numbers. Turning one on
 * therefore sends the numbers shown.
 */
const WHILE_OFF: Readonly<Record<string, object>> = {
  tenantLimits: { ratePeriodMs: QUEUE_NUMBERS.tenantRatePeriodMs.value },
  keepFinished: { bytes: QUEUE_NUMBERS.keepFinishedBytes.value },
};

function textOf(queue: QueueSummary, { path, quantity }: Setting): string {
  const value = path
    .split(".")
    .reduce<unknown>((parent, name) => (parent as Record<string, unknown> | undefined)?.[name], {
      ...WHILE_OFF,
      ...queue,
    });
  if (value === undefined || value === 0) return "";
  return quantity?.format(Number(value)) ?? String(value);
}

export const queueFormOf = (queue: QueueSummary): QueueForm =>
  Object.fromEntries(SETTINGS.map((setting) => [setting.path, textOf(queue, setting)]));

function parse({ path, quantity, placeholder }: Setting, text: string): unknown {
  if (quantity === undefined) return path === "strict" ? text === "true" : text;
  return text === "" && placeholder !== undefined ? 0 : quantity.parse(text);
}

/**
 * Returns the edited settings, and the remedies for invalid fields by path. Unedited settings are left out, because
 * another user may have changed them since, and because some need further permissions or a higher feature level.
 */
export function queueChangeOf(
  queue: QueueSummary,
  form: QueueForm,
): { readonly change: QueueOptions; readonly problems: ReadonlyMap<string, string | undefined> } {
  const change: Record<string, unknown> = {};
  const problems = new Map<string, string | undefined>();
  for (const setting of SETTINGS.filter((other) => form[other.path] !== textOf(queue, other))) {
    const value = parse(setting, form[setting.path] ?? "");
    const [name = "", part] = setting.path.split(".");
    if (value === undefined) problems.set(setting.path, setting.quantity?.remedy);
    else
      change[name] =
        part === undefined
          ? value
          : { ...(name in queue ? {} : WHILE_OFF[name]), ...(change[name] as object | undefined), [part]: value };
  }
  // An update replaces the whole filter.
  if ("filter" in change)
    change["filter"] =
      normalFilter({ key: form["filter.key"], separator: form["filter.separator"], where: form["filter.where"] }) ??
      null;
  return { change, problems };
}
