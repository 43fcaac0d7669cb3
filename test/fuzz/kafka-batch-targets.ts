/** The parsers of Kafka's record batches, and the conversion of Quire's records to them. */
import { systemClock } from "../../src/base/system-ports.ts";
import { FromMessageSets } from "../../src/protocols/kafka/listener/message-sets/from-message-sets.ts";
import { offerKafkaBatch } from "../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import { RecordsToKafka } from "../../src/protocols/kafka/listener/records/records-to-kafka.ts";
import { kafkaToRecords, plainKafkaToRecords } from "../../src/wire/kafka-batches/kafka-to-records.ts";
import { messageSet, resealedMessage } from "../protocols/kafka/listener/message-sets/message-set.ts";
import { kafkaRecords } from "../protocols/kafka/listener/records/record-arbitraries.ts";
import { kafkaBatch, type Packing, resealed } from "../support/kafka-records.ts";
import { samples, type Target } from "./target.ts";

const batches = async (packing: Packing): Promise<Buffer[]> =>
  (await samples(kafkaRecords)).map((records) => kafkaBatch(records, { packing }));

/** The memory is a few times the highest compression of the format, because parts are joined and then converted. */
const converted = (packing: Packing, growthMax: number): Target => ({
  name: `the records of a Kafka batch with the compression ${packing}`,
  valid: () => batches(packing),
  parse: (body) => kafkaToRecords("it", { baseTimestampMs: 0, body }),
  refusals: ["CORRUPT_BATCH"],
  memoryPerByte: 8 * growthMax,
});

export const kafkaBatchTargets: readonly Target[] = [
  {
    name: "a Kafka batch of a producer",
    valid: () => batches("none"),
    parse: offerKafkaBatch,
    refusals: ["CORRUPT_BATCH", "INVALID_FIELD", "UNSUPPORTED"],
    reseal: resealed,
  },
  {
    name: "a message set of an old Kafka producer",
    valid: async () => (await samples(kafkaRecords)).map((records, at) => messageSet(records, { magic: at % 2 })),
    parse: (set) => new FromMessageSets(systemClock).toBatch(set),
    refusals: ["CORRUPT_BATCH", "INVALID_FIELD", "UNSUPPORTED"],
    reseal: resealedMessage,
  },
  converted("none", 4),
  converted("gzip", 1_032),
  converted("xerial", 22),
  converted("lz4", 255),
  converted("zstd", 32_768),
  {
    name: "records for a Kafka consumer",
    valid: async () =>
      (await samples(kafkaRecords.filter(({ length }) => length === 2))).map((records) =>
        plainKafkaToRecords("it", { baseTimestampMs: 0, body: kafkaBatch(records) }),
      ),
    parse: (body) => new RecordsToKafka({ recordCount: 2, baseTimestampMs: 0 }, body).advance(Number.POSITIVE_INFINITY),
    refusals: ["CORRUPT_BATCH"],
  },
];
