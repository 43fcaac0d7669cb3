/** Finds the job options of a batch that MQTT subscribers would ignore. An expiry is not among them, because their feeds get it from the record index. */
import { QuireError } from "../../../base/errors.js";
import { limits } from "../../../base/limits.js";
import { Compression } from "../../../base/records/record-batch.js";
import { changesOrder, optionsRefusal, orderRefusal } from "../../../protocols/mqtt/model/subscriber-options.js";
import type { ClusterView } from "../../cluster/view.js";
import type { ProduceRequest } from "../data-plane-port.js";
import type { RecordCodec } from "../formats/record-codec.js";

interface Parts {
  readonly view: Pick<ClusterView, "mqtt">;
  readonly records: RecordCodec;
}

const CODECS = ["gzip", "lz4", "zstd"] as const;
/** Every codec shrinks these bytes once it is loaded. */
const PROBE = Buffer.alloc(256);

/** The batch must have passed `checkBatch`. @throws QuireError CORRUPT_BATCH, NOT_READY */
export function refusalForSubscribers({ view, records }: Parts, { topic, batch, jobs = [] }: ProduceRequest, nowMs: number): QuireError | undefined {
  const codec = CODECS.find((name) => Compression[name] === batch.compression);
  const relevant = jobs.filter(({ options, keyHash }) => options !== null && changesOrder(options, nowMs) && (codec === undefined || keyHash !== 0));
  if (relevant.length === 0) return undefined;
  const body = codec === undefined ? batch.body : records.uncompressSmall(codec, batch.body, limits.batchBytes);
  if (body === undefined) {
    if (codec !== undefined && records.compressSmall(codec, PROBE) === undefined) {
      throw new QuireError("NOT_READY", `this broker has not loaded ${codec} yet; try again in a moment`, { retryAfterMs: 20 });
    }
    return optionsRefusal(
      topic,
      "a delay or a priority in this compressed batch",
      `send it uncompressed, or as one frame with at most ${limits.batchBytes} bytes of records`,
    );
  }
  const { ends } = records.layout(body, batch.recordCount, body.length);
  let next = 0;
  for (const { position, options } of relevant) {
    const end = ends[position];
    // `JobIntake` refuses positions that do not rise, or are outside the batch.
    if (options === null || end === undefined || position < next) return undefined;
    next = position + 1;
    const { key } = records.decode(body.subarray(ends[position - 1] ?? 0, end));
    const refusal = orderRefusal(view.mqtt, { topic, key, nowMs }, options);
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}
