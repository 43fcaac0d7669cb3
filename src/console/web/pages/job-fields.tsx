/** The fields that a schedule and a new job share. */
import { useMemo, useRef } from "preact/hooks";
import { queueLimits } from "../../../base/limits.ts";
import type { WholeRecord } from "../../api/messages.ts";
import { type Content, converted, editable, isValidContent, newDataOf } from "../model/content.ts";
import { parseJsonTree } from "../model/json-tree.ts";
import { Choice } from "../parts/choice.tsx";
import { type Bind, type Bound, Field, FieldGroup } from "../parts/field.tsx";

interface JobForm {
  readonly key: Content;
  readonly value: Content;
  readonly headers: readonly { readonly name: string; readonly value: Content }[];
  readonly priority: string;
  readonly tenant: string;
}

const NONE: Content = { format: "none", text: "" };
const PRIORITIES = Object.fromEntries(
  Array.from({ length: queueLimits.priority + 1 }, (_, at) => [
    at,
    at === queueLimits.priority ? `${at} (first)` : `${at}`,
  ]),
);

export interface JobTemplate extends Pick<WholeRecord, "key" | "value" | "headers"> {
  readonly priority: number;
  readonly tenant?: string;
}

export const jobFormOf = (job?: JobTemplate): JobForm => ({
  key: job === undefined ? NONE : editable(job.key),
  value: job === undefined ? { format: "text", text: "{}" } : editable(job.value),
  headers: job?.headers.map(({ name, value }) => ({ name, value: editable(value) })) ?? [],
  priority: String(job?.priority ?? 0),
  tenant: job?.tenant ?? "",
});

export const isValidJob = ({ key, value, headers }: JobForm): boolean =>
  [key, value, ...headers.map((header) => header.value)].every(isValidContent);

export const jobBodyOf = ({ key, value, headers, priority, tenant }: JobForm): object => ({
  key: newDataOf(key),
  value: newDataOf(value),
  headers: headers.map((header) => ({ name: header.name, value: newDataOf(header.value) ?? null })),
  priority: Number(priority),
  tenant: tenant || undefined,
});

export const JobFields = ({ bind }: { readonly bind: Bind<JobForm> }) => (
  <>
    <ContentField label="Value" rows={4} isOptional {...bind("value")} />
    <ContentField label="Key" isOptional {...bind("key")} />
    <Headers {...bind("headers")} />
    <FieldGroup title="Order among other jobs">
      <Field label="Priority" options={PRIORITIES} {...bind("priority")} />
      <Field label="Tenant" placeholder="the key" {...bind("tenant")} />
    </FieldGroup>
  </>
);

const FORMATS = [
  { value: "none", text: "None" },
  { value: "text", text: "Text" },
  { value: "hex", text: "Hex" },
  { value: "base64", text: "Base64" },
] as const;

const problemOf = ({ format }: Content): string =>
  format === "hex" ? "Use two hexadecimal digits for each byte." : "This is not valid base64.";

const isBrokenJson = ({ format, text }: Content): boolean =>
  format === "text" && /^\s*[{[]/.test(text) && parseJsonTree(text) === undefined;

/** Offers only the formats that keep the bytes. */
export function ContentField({
  label,
  rows = 1,
  isOptional = false,
  value: content,
  onChange,
}: Bound<Content> & { readonly label: string; readonly rows?: number; readonly isOptional?: boolean }) {
  const formats = useMemo(
    () => ({
      none: isOptional ? NONE : undefined,
      text: converted(content, "text"),
      hex: converted(content, "hex"),
      base64: converted(content, "base64"),
      [content.format]: content,
    }),
    [content, isOptional],
  );
  return (
    <div class="content-field">
      <Field
        label={label}
        rows={rows}
        value={content.text}
        placeholder={content.format === "none" ? "none" : "empty"}
        note={isBrokenJson(content) ? "This is not valid JSON. It is sent as it is." : undefined}
        problem={isValidContent(content) ? undefined : problemOf(content)}
        onChange={(text) => onChange({ format: content.format === "none" ? "text" : content.format, text })}
      />
      <Choice
        label={`${label}: format`}
        options={FORMATS.filter(({ value }) => formats[value] !== undefined)}
        value={content.format}
        onChange={(format) => onChange(formats[format] ?? content)}
      />
    </div>
  );
}

function Headers({ value: headers, onChange }: Bound<JobForm["headers"]>) {
  const adder = useRef<HTMLButtonElement>(null);
  const remove = (at: number): void => {
    onChange(headers.toSpliced(at, 1));
    adder.current?.focus();
  };
  return (
    <>
      {headers.map((header, at) => (
        // Names of headers can repeat.
        <div key={at} class="header-fields">
          <Field
            label={`Header ${at + 1}`}
            placeholder="name"
            value={header.name}
            onChange={(name) => onChange(headers.with(at, { ...header, name }))}
          />
          <ContentField
            label={`Value ${at + 1}`}
            value={header.value}
            onChange={(value) => onChange(headers.with(at, { ...header, value }))}
          />
          <button type="button" aria-label={`Remove header ${at + 1}`} onClick={() => remove(at)}>
            Remove
          </button>
        </div>
      ))}
      <button
        ref={adder}
        type="button"
        onClick={() => onChange([...headers, { name: "", value: { format: "text", text: "" } }])}
      >
        Add a header
      </button>
    </>
  );
}
