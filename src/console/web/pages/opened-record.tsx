import type { ComponentChildren } from "preact";
import type { Data, WholeRecord } from "../../api/messages.ts";
import { formatBytes, formatDay, formatInstant } from "../model/format.ts";
import { Fetched } from "../parts/fetched.tsx";
import { toast } from "../parts/toast.tsx";
import { copyText } from "../shell/copy-text.ts";
import { zone } from "../shell/preferences.ts";
import { pathOf } from "../shell/requests.ts";
import { mayChange, onTopic } from "../shell/rights.ts";
import { links } from "../shell/route.ts";
import { PREVIEW_LENGTH, Preview, readable } from "./preview.tsx";
import { sendAgain } from "./send-record.tsx";
import { isWhole, isWholeRecord, ValueView } from "./value-view.tsx";

/** One record with its whole key, value and headers. */
export function OpenedRecord({
  topic,
  partition,
  offset,
  fallback,
}: {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly fallback?: ComponentChildren;
}) {
  const path = pathOf("topics", topic, "records", partition, offset);
  return (
    <Fetched<WholeRecord> path={path} fallback={fallback}>
      {(record) => <Contents topic={topic} path={path} record={record} />}
    </Fetched>
  );
}

function Contents({
  topic,
  path,
  record,
}: {
  readonly topic: string;
  readonly path: string;
  readonly record: WholeRecord;
}) {
  const { partition, offset, timestampMs, key, value, headers } = record;
  return (
    <div class="record">
      <dl class="facts">
        <dt>Written</dt>
        <dd>
          {formatDay(timestampMs, zone.value)}, {formatInstant(timestampMs, zone.value)}{" "}
          {zone.value === "UTC" ? "UTC" : ""}
        </dd>
        <dt>Place</dt>
        <dd>
          <a href={links.record(topic, partition, offset)}>
            partition {partition}, offset {offset}
          </a>
        </dd>
        <dt>Key</dt>
        <dd class="mono">
          <Short data={key} />
        </dd>
        {headers.map((header, index) => (
          // Names of headers can repeat, and their order is fixed.
          <Header key={index} header={header} />
        ))}
      </dl>
      <ValueView
        data={value}
        actions={
          <>
            {isWhole(readable(value)) && value.kind !== "none" && (
              <button
                type="button"
                onClick={async () => {
                  await copyText(readable(value).preview);
                  toast(
                    readable(value).kind === "binary" ? "Copied the value as hexadecimal digits" : "Copied the value",
                  );
                }}
              >
                Copy
              </button>
            )}
            {value.kind !== "none" && (
              <a class="button" href={`/api${path}/value`} download="">
                Download {formatBytes(value.bytes)}
              </a>
            )}
            {mayChange(onTopic("write", topic)) && isWholeRecord(record) && (
              <button type="button" onClick={() => sendAgain(topic, record)}>
                Send again
              </button>
            )}
          </>
        }
      />
    </div>
  );
}

/** A key or the value of a header. The few that are long get the same view as values. */
const Short = ({ data }: { readonly data: Data }) =>
  readable(data).preview.length > PREVIEW_LENGTH ? <ValueView data={data} /> : <Preview data={data} />;

const Header = ({ header }: { readonly header: WholeRecord["headers"][number] }) => (
  <>
    <dt class="mono">{header.name}</dt>
    <dd class="mono">
      <Short data={header.value} />
    </dd>
  </>
);
