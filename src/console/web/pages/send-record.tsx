import { signal, useSignal } from "@preact/signals";
import type { NewData, NewRecord, SentAnswer, WholeRecord } from "../../api/messages.ts";
import { formatBytes } from "../model/format.ts";
import { ActionRow } from "../parts/confirm.tsx";
import { Dialog, openDialog } from "../parts/dialog.tsx";
import { Field, useForm } from "../parts/field.tsx";
import { useShownTopic } from "../parts/names.tsx";
import { toast } from "../parts/toast.tsx";
import { pathOf, post } from "../shell/requests.ts";
import { links } from "../shell/route.ts";

/** The number of records that this page has sent. */
export const sentCount = signal(0);

async function send(topic: string, record: NewRecord): Promise<void> {
  const { partition, offset } = await post<SentAnswer>(`${pathOf("topics", topic)}/records`, record);
  sentCount.value++;
  toast(
    <>
      Sent to {topic}:{" "}
      <a href={links.record(topic, partition, offset)}>
        partition {partition}, offset {offset}
      </a>
    </>,
  );
}

export const sendRecord = (topic: string): void => openDialog(<SendRecord topic={topic} />);

function SendRecord({ topic }: { readonly topic: string }) {
  const [{ key, partition, value, headers }, bind] = useForm(() => ({
    key: "",
    partition: "",
    value: "",
    headers: "",
  }));
  const isTombstone = useSignal(false);
  const lines = headers.split("\n").filter((line) => line.trim() !== "");
  const badLine = lines.find((line) => !/^[^:]+:/.test(line));
  const isPartition = /^\d*$/.test(partition);
  return (
    <Dialog title={`Send a record to ${useShownTopic(topic)}`} wide>
      <div class="side-by-side">
        <Field label="Key" {...bind("key")} note="Records with the same key keep their order." />
        <Field
          label="Partition"
          {...bind("partition")}
          placeholder="by key"
          note={isPartition ? "" : "Use a whole number."}
        />
      </div>
      {!isTombstone.value && <Field label="Value" {...bind("value")} rows={8} />}
      <label class="check">
        <input
          type="checkbox"
          onChange={({ currentTarget }) => {
            isTombstone.value = currentTarget.checked;
          }}
        />
        Send a tombstone: a deletion in a compacted topic
      </label>
      <Field
        label="Headers"
        {...bind("headers")}
        rows={2}
        placeholder="name: value"
        note={badLine === undefined ? "One in each line." : `“${badLine}” lacks a colon after the name.`}
      />
      <p>
        This adds a record{key === "" ? " without a key" : ""} to {partition === "" ? "" : `partition ${partition} of `}
        <code>{topic}</code>. All consumers of the topic get it, and it cannot be taken back.
      </p>
      <ActionRow
        action="Send"
        isReady={badLine === undefined && isPartition && !(isTombstone.value && key === "")}
        run={() =>
          send(topic, {
            ...(partition !== "" && { partition: Number(partition) }),
            ...(key !== "" && { key: asText(key) }),
            ...(!isTombstone.value && { value: asText(value) }),
            headers: lines.map(headerOf),
          })
        }
      />
    </Dialog>
  );
}

const asText = (data: string): NewData => ({ encoding: "text", data });

function headerOf(line: string): { readonly name: string; readonly value: NewData } {
  const colon = line.indexOf(":");
  return { name: line.slice(0, colon).trim(), value: asText(line.slice(colon + 1).trim()) };
}

const newData = ({ kind, preview }: WholeRecord["key"]): NewData =>
  kind === "binary"
    ? { encoding: "base64", data: Uint8Array.fromHex(preview).toBase64() }
    : { encoding: "text", data: preview };

/** Sends a copy of a record to the same partition, so that it comes after those with the same key. */
export const sendAgain = (topic: string, record: WholeRecord): void =>
  openDialog(
    <Dialog title={`Send this record to ${topic} again?`}>
      <p>
        A copy of the record at offset {record.offset} ({formatBytes(record.value.bytes)}) is added at the end of
        partition {record.partition}. All consumers of <code>{topic}</code> get it once more.
      </p>
      <ActionRow
        action="Send again"
        run={() =>
          send(topic, {
            partition: record.partition,
            ...(record.key.kind !== "none" && { key: newData(record.key) }),
            ...(record.value.kind !== "none" && { value: newData(record.value) }),
            headers: record.headers.map(({ name, value }) => ({
              name,
              value: value.kind === "none" ? null : newData(value),
            })),
          })
        }
      />
    </Dialog>,
  );
