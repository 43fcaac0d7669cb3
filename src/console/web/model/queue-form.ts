/** The settings of a queue group as the texts of a form, and back. */

import { normalFilter } from "../../../base/filters/filter.ts";
import {
  asOptions,
  type NamedQueueSetting,
  queueSettingRows,
  type SettingField,
} from "../../../base/queues/queue-setting-rows.ts";
import { isNumeric } from "../../../base/settings/setting-row.ts";
import type { QueueOptions, QueueSummary } from "../../../client/index.ts";
import { COUNT, DURATION, type Quantity, SIZE } from "./quantities.ts";

interface Setting {
  /** The place in `QueueOptions`. */
  readonly path: keyof QueueOptions | `${keyof QueueOptions}.${string}`;
  readonly label: string;
  readonly quantity?: Quantity;
  readonly options?: Readonly<Record<string, string>>;
  /** The meaning of an empty field, which stands for 0 in a quantity. */
  readonly placeholder?: string;
  readonly isBoolean?: true;
}

const QUANTITIES = { count: COUNT, duration: DURATION, size: SIZE } as const;

function settingOf(row: NamedQueueSetting, { label, placeholder, options }: SettingField): Setting {
  const values = row.kind === "choice" ? row.choices : ["false", "true"];
  return {
    path: row.option.join(".") as Setting["path"],
    label,
    ...(isNumeric(row) && { quantity: QUANTITIES[row.kind] }),
    ...(options && { options: Object.fromEntries(options.map((text, at) => [values[at], text])) }),
    ...(placeholder !== undefined && { placeholder }),
    ...(row.kind === "boolean" && { isBoolean: true }),
  };
}

function partOf(title: string, note?: string) {
  const rows = queueSettingRows
    .flatMap((row) => (row.form?.part === title ? { row, form: row.form } : []))
    .sort((a, b) => Number(a.form.isLast ?? false) - Number(b.form.isLast ?? false));
  return { title, ...(note !== undefined && { note }), settings: rows.map(({ row, form }) => settingOf(row, form)) };
}

export const SETTING_GROUPS: readonly {
  readonly title: string;
  readonly note?: string;
  readonly settings: readonly Setting[];
}[] = [
  partOf("Retries"),
  partOf("Limits of the group"),
  partOf("Limits of each tenant", "A job without a tenant counts for its key. All jobs with neither are one tenant."),
  partOf("Finished jobs and their results", "A lower limit deletes the oldest results."),
  partOf("Dead letters"),
  {
    title: "Filter",
    note: "Records that do not match are skipped and never return. This includes waiting jobs.",
    settings: [
      { path: "filter.key", label: "Key pattern", placeholder: "any key" },
      { path: "filter.separator", label: "Separator", placeholder: "." },
      { path: "filter.where", label: "Header condition", placeholder: "any headers" },
    ],
  },
  partOf("Workers", "Retention discards the jobs of an abandoned group."),
];

const SETTINGS = SETTING_GROUPS.flatMap(({ settings }) => settings);

/** The text of each setting, by its path. */
type QueueForm = Readonly<Record<string, string>>;

/**
 * A summary omits these settings while they are off, although the cluster may store other numbers. Turning one on
 * therefore sends the numbers shown.
 */
const WHILE_OFF = asOptions(({ isOptional, value }) => (isOptional && value !== 0 ? value : undefined));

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

function parse({ isBoolean, quantity, placeholder }: Setting, text: string): unknown {
  if (quantity === undefined) return isBoolean ? text === "true" : text;
  return text === "" && placeholder !== undefined ? 0 : quantity.parse(text);
}

/**
 * Returns the edited settings, and the remedies for invalid fields by path. Unedited settings are left out, because
 * another user may have changed them since, and because some need further permissions.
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
          : {
              ...(name in queue ? {} : (WHILE_OFF[name] as object | undefined)),
              ...(change[name] as object | undefined),
              [part]: value,
            };
  }
  // An update replaces the whole filter.
  if ("filter" in change)
    change["filter"] =
      normalFilter({ key: form["filter.key"], separator: form["filter.separator"], where: form["filter.where"] }) ??
      null;
  return { change, problems };
}
