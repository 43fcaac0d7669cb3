import type { ServerResponse } from "node:http";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { shortened } from "../../base/shown.ts";
import { bytes, type Quire, QuireError, type ReceivedRecord } from "../../client/index.ts";
import type { RecordDecoder } from "../../tools/registry/record-decoder.ts";
import { HttpError } from "./api-error.ts";
import { dataOf, recordOf, WHOLE_PREVIEW_BYTES } from "./data.ts";
import { explainWait } from "./explain-wait.ts";
import { Fields, given } from "./fields.ts";
import type { Data, SentAnswer, WholeRecord } from "./messages.ts";
import { newRecordOf, RECORD_FIELDS, unchanged } from "./new-record.ts";
import type { ApiRequest, PathValues, Route } from "./routes.ts";
import { timelyBatches } from "./timely-batches.ts";

const TIMEOUT_MS = 10_000;
/**
 * A record as bytes, as hexadecimal digits, as JSON, and as the text that the connection has not accepted yet. A large
 * record exceeds it, but is only previewed or downloaded.
 */
const RECORD_MEMORY_BYTES = 7 * limits.recordBytes;
const EXTENSIONS: Readonly<Record<Data["kind"], string>> = { json: "json", text: "txt", binary: "bin", none: "bin" };
const PATH = "/topics/:topic/records/:partition/:offset";

/** The requests that return or send one record. */
export function recordRoutes(clock: Clock, decoder?: RecordDecoder): readonly Route[] {
  const download = (part: "key" | "value"): Route => ({
    kind: "stream",
    path: `${PATH}/${part}`,
    memoryBytes: RECORD_MEMORY_BYTES,
    async run(quire, { response, signal, ...at }) {
      const record = await readRecord(quire, at, clock, signal);
      const content = part === "key" ? record.keyBytes : record.valueBytes;
      if (content === undefined) throw new HttpError(404, `the record has no ${part}`);
      const name = `${at.topic}-${at.partition}-${at.offset}${part === "key" ? "-key" : ""}`;
      sendDownload(response, `${name}.${EXTENSIONS[dataOf(content, 0).kind]}`, content);
    },
  });
  return [
    {
      kind: "read",
      path: PATH,
      memoryBytes: RECORD_MEMORY_BYTES,
      async run(quire, request) {
        Fields.ofQuery(request.query, []);
        const record = await readRecord(quire, request, clock, request.signal);
        await decoder?.prepare([record]);
        return recordOf(record, WHOLE_PREVIEW_BYTES, decoder) satisfies WholeRecord;
      },
    },
    download("key"),
    download("value"),
    {
      kind: "change",
      path: "/topics/:topic/records",
      audited: ({ topic }, sent?: SentAnswer) => ({
        topic: shortened(topic),
        ...(sent && { partition: sent.partition, offset: sent.offset }),
      }),
      run: sendRecord,
    },
  ];
}

/** @throws QuireError OFFSET_OUT_OF_RANGE if the record was deleted, compacted or aborted, or is not written yet */
async function readRecord(
  quire: Quire,
  at: PathValues,
  clock: Clock,
  signal: AbortSignal,
): Promise<ReceivedRecord<unknown>> {
  const { topic: name, partition, offset } = at;
  const topic = quire.topic(name, { serializer: bytes });
  const latest =
    (await topic.offsets("latest", { partitions: [partition], signal, timeoutMs: TIMEOUT_MS })).get(partition) ?? 0;
  const missing = (why: string): QuireError =>
    new QuireError("OFFSET_OUT_OF_RANGE", `${name}/${partition} has no record at offset ${offset}; ${why}`);
  if (offset >= latest) throw missing(`its next record will have offset ${latest}`);
  const only = { partitions: [partition], from: { offset }, to: { offset: offset + 1 }, signal };
  try {
    for await (const batch of timelyBatches(topic, only, clock)) {
      for (const record of batch) return record;
    }
  } catch (thrown) {
    throw await explainWait(quire, { topic: name, partitions: [partition] }, thrown);
  }
  throw missing("compaction has removed it, or the transaction that wrote it was aborted");
}

/**
 * Sends bytes as a file, which no browser opens as a page. Names of topics have no characters that end the name of a
 * file.
 */
export function sendDownload(response: ServerResponse, fileName: string, content: Buffer): void {
  response.writeHead(200, {
    "content-type": "application/octet-stream",
    "content-length": content.length,
    "content-disposition": `attachment; filename="${fileName.replace(/[^A-Za-z0-9._-]/g, "_")}"`,
    "cache-control": "no-store",
    "content-security-policy": "sandbox",
  });
  response.end(content);
}

async function sendRecord(quire: Quire, { topic, body, signal }: ApiRequest): Promise<SentAnswer> {
  const fields = Fields.ofBody(body, ["partition", ...RECORD_FIELDS, "jobId", "delayMs"]);
  const { value, ...record } = newRecordOf(fields);
  const options = given({
    partition: fields.wholeNumber("partition"),
    jobId: fields.text("jobId"),
    delayMs: fields.wholeNumber("delayMs"),
  });
  const { partition, offset, duplicateOf, original } = await quire
    .topic(topic, { serializer: unchanged })
    .send(value, { ...record, ...options, signal });
  return { partition, offset, duplicateOf, original };
}
