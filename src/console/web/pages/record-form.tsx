import { useSignal } from "@preact/signals";
import { parseTimeField, type Zone } from "../model/format.ts";
import { measuredMs } from "../shell/cluster.ts";
import { zone } from "../shell/preferences.ts";
import { changeQuery } from "../shell/route.ts";
import type { SearchQuery } from "./record-search.ts";

const STARTS = [
  { value: "newest", text: "Newest first" },
  { value: "earliest", text: "Oldest first" },
  { value: "offset", text: "From an offset" },
  { value: "time", text: "From a time" },
  { value: "live", text: "Live: new records" },
] as const;

const HOUR_MS = 3_600_000;

/** Text such as `2026-12-23T14:03` for the field of the browser, which knows no time zones. */
function toField(ms: number, inZone: Zone): string {
  const shift = inZone === "UTC" ? 0 : new Date(ms).getTimezoneOffset() * 60_000;
  return Number.isFinite(ms) ? new Date(ms - shift).toISOString().slice(0, 19) : "";
}

/** Returns the value of `from` in the address. Undefined if the offset or time is missing. */
function fromOf(start: string, at: string): string | undefined {
  if (start === "newest") return undefined;
  if (start === "offset") return `offset:${/^\d+$/.test(at) ? at : 0}`;
  if (start === "time")
    return Number.isNaN(parseTimeField(at, zone.value)) ? undefined : `time:${parseTimeField(at, zone.value)}`;
  return start;
}

function textField(form: FormData, name: string): string | undefined {
  const value = form.get(name);
  return typeof value === "string" && value !== "" ? value : undefined;
}

/** Where to begin, and which records to find. */
export function RecordForm({
  topic,
  query,
  onFind,
}: {
  readonly topic: string;
  readonly query: SearchQuery;
  readonly onFind: () => void;
}) {
  const [given = "newest", at = ""] = query.from?.split(":") ?? [];
  const start = useSignal(given);
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    if (!(event.currentTarget instanceof HTMLFormElement)) return;
    const form = new FormData(event.currentTarget);
    const partition = textField(form, "partition") ?? (start.value === "offset" ? "0" : undefined);
    changeQuery({
      partition,
      from: fromOf(start.value, textField(form, "at") ?? ""),
      key: textField(form, "key"),
      allPartitions: undefined,
      text: textField(form, "text"),
      open: undefined,
    });
    onFind();
  };
  return (
    <form class="record-form" aria-label={`Find records of ${topic}`} onSubmit={submit}>
      <label>
        Show
        <select
          name="from"
          value={start.value}
          onChange={({ currentTarget }) => {
            start.value = currentTarget.value;
            if (!["offset", "time"].includes(currentTarget.value)) currentTarget.form?.requestSubmit();
          }}
        >
          {STARTS.map(({ value, text }) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      </label>
      {start.value === "offset" && (
        <label>
          Offset
          <input type="text" name="at" inputMode="numeric" pattern="\d+" required defaultValue={at} />
        </label>
      )}
      {start.value === "time" && (
        <label>
          Time ({zone.value})
          <input
            type="datetime-local"
            name="at"
            step="1"
            required
            defaultValue={toField(at === "" ? measuredMs() - HOUR_MS : Number(at), zone.value)}
          />
        </label>
      )}
      <label class="short">
        Partition
        <input
          type="text"
          name="partition"
          inputMode="numeric"
          pattern="\d+"
          placeholder="all"
          defaultValue={query.partition ?? ""}
        />
      </label>
      <label>
        Key
        <input
          type="text"
          name="key"
          class="mono"
          placeholder="exactly"
          autocomplete="off"
          spellcheck={false}
          defaultValue={query.key ?? ""}
        />
      </label>
      <label class="long">
        Text
        <input
          type="search"
          name="text"
          class="mono"
          data-filter=""
          placeholder="in key, value and headers"
          autocomplete="off"
          spellcheck={false}
          defaultValue={query.text ?? ""}
        />
      </label>
      <button type="submit" class="primary">
        Find
      </button>
    </form>
  );
}
