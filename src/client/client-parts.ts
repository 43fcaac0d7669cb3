import { Admin } from "./admin/admin.ts";
import { Groups } from "./admin/groups.ts";
import { Security } from "./admin/security.ts";
import { Statistics } from "./admin/statistics.ts";
import type { BatchCompressor } from "./compression/batch-compressor.ts";
import { Connections } from "./connection/connections.ts";
import { Metadata } from "./connection/metadata.ts";
import { throttleDial } from "./connection/throttle-dial.ts";
import { Consumers } from "./consume/consumers.ts";
import { MemberHandles } from "./consume/member-handles.ts";
import type { ClientOptions } from "./options/connect-options.ts";
import { Producer } from "./produce/producer.ts";
import { TopicWriter } from "./produce/topic-writer.ts";
import { TopicWriters } from "./produce/topic-writers.ts";
import { ResultWaits } from "./queue/result-waits.ts";
import { Schedules } from "./queue/schedules.ts";
import { Workers } from "./queue/workers.ts";
import { OffsetLookup } from "./read/offset-lookup.ts";
import type { ReplyTopic } from "./request/reply-topic.ts";
import { Requester } from "./request/requester.ts";
import { Responders } from "./request/responders.ts";
import type { ClientPorts } from "./shared/client-ports.ts";
import type { Topic } from "./topic.ts";
import { Tracing } from "./tracing/tracing.ts";
import { Committer } from "./transaction/committer.ts";
import { TransactionRunner } from "./transaction/transaction-runner.ts";

interface ClientPartsOptions {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly compressor: BatchCompressor | undefined;
  /** Aborted when the client has closed. */
  readonly closing: AbortSignal;
  readonly topicOfBytes: (name: string) => Topic<Uint8Array | undefined>;
  readonly replyTopicOf: (topic: string) => ReplyTopic;
}

export type ClientParts = Readonly<ReturnType<typeof createClientParts>>;

/** Creates the objects that all topics of one client share. `Quire` starts and closes them. */
export function createClientParts({
  options,
  ports: givenPorts,
  compressor,
  closing,
  topicOfBytes,
  replyTopicOf,
}: ClientPartsOptions) {
  const tracing = new Tracing(options);
  const processName = (): string => options.clientId || givenPorts.processName();
  const ports: ClientPorts = { ...givenPorts, processName, dial: tracing.dial(throttleDial(givenPorts.dial, options)) };
  const connections = new Connections({ ...options, clientId: processName().replace(/[^!-~]+/g, "-") }, ports);
  const metadata = new Metadata(options, ports, connections, closing);
  const producer = new Producer(options, ports, metadata, connections, compressor);
  const create = (topic: string): TopicWriter => new TopicWriter(topic, options, ports, metadata, producer);
  const committer = new Committer({ options, ports, metadata, connections, producer, closing });
  const transactionRunner = new TransactionRunner(committer, ports.clock, options);
  const members = new MemberHandles(options, ports, metadata, connections);
  const shared = { options, ports, metadata, connections, members, tracing, committer, closing };
  return {
    ...shared,
    producer,
    transactionRunner,
    topicOfBytes,
    replyTopicOf,
    writers: new TopicWriters({ create, buffer: producer.buffer, clock: ports.clock }),
    admin: new Admin(metadata, options.adminTimeoutMs),
    offsets: new OffsetLookup(metadata, options, ports),
    groups: new Groups(metadata, options.adminTimeoutMs),
    statistics: new Statistics(metadata),
    security: new Security(metadata.calls, options),
    schedules: new Schedules(metadata, options.adminTimeoutMs),
    resultWaits: new ResultWaits(shared),
    workers: new Workers({ ...shared, transactions: transactionRunner }),
    consumers: new Consumers({ ...shared, transactions: transactionRunner, topicOfBytes }),
    requester: new Requester({ ...shared, logger: options.logger, replyTopicOf }),
    responders: new Responders(ports.clock),
  };
}
