/**
 * Brokers for tests of the client library. They use real gRPC connections and keep their records in arrays.
 */
import * as grpc from "@grpc/grpc-js";
import { QuireError } from "../../src/base/errors.ts";
import type {
  ListGroupsRequest,
  MetadataMessage,
  OffsetAnswerMessage,
  ResetOffsetsRequest,
  TopicMessage,
  WatchMetadataResponse,
} from "../../src/wire/generated/messages.ts";
import type {
  Init,
  ProduceBatch,
  ProduceResponse,
  ProduceResult,
  RecordBatch,
  StatusMessage,
} from "../../src/wire/messages/messages.ts";
import type { Handlers } from "../../src/wire/method.ts";
import {
  adminService,
  clusterService,
  fetchService,
  groupService,
  produceService,
  queueService,
  statisticsService,
} from "../../src/wire/services.ts";
import { fromStatus, toServiceError, toStatus } from "../../src/wire/status.ts";
import { answerUnary } from "./answer-unary.ts";
import { FakeCluster, type FakeNode, offsetOf } from "./fake-cluster.ts";
import { FakeSubscriptions } from "./fake-subscriptions.ts";
import { TcpProxy } from "./tcp-proxy.ts";

/** Starts a cluster. `stop` ends its brokers. */
export async function startFakeCluster(brokers = 3): Promise<{ cluster: FakeCluster; stop: () => Promise<void> }> {
  const cluster = new FakeCluster();
  const started: FakeBroker[] = [];
  for (let nodeId = 1; nodeId <= brokers; nodeId++) started.push(await FakeBroker.start(cluster, nodeId));
  cluster.brokers.push(...started);
  return {
    cluster,
    stop: async () => {
      for (const broker of started) await broker.close();
    },
  };
}

class FakeBroker implements FakeNode {
  readonly nodeId: number;
  readonly cluster: FakeCluster;
  readonly #server = new grpc.Server({ "grpc.max_receive_message_length": -1 });
  #proxy: TcpProxy | undefined;
  isSilent = false;
  sendsDuplicates = false;
  subscribeStreams = 0;
  subscriptionsStarted = 0;
  metadataStreams = 0;
  watchedTopics: readonly string[] | undefined;
  heartbeatMs = 50;
  sentBytes = 0;
  hiddenTopic = "";
  staleMetadata: MetadataMessage | undefined;

  private constructor(cluster: FakeCluster, nodeId: number) {
    this.cluster = cluster;
    this.nodeId = nodeId;
  }

  static async start(cluster: FakeCluster, nodeId: number): Promise<FakeBroker> {
    const broker = new FakeBroker(cluster, nodeId);
    const add = (service: object, handlers: object): void =>
      broker.#server.addService(service as grpc.ServiceDefinition, handlers as grpc.UntypedServiceImplementation);
    add(produceService, {
      Produce: (call: Parameters<Handlers<typeof produceService>["Produce"]>[0]) => broker.#produce(call),
      InitProducer: answerUnary(({ name }: { name: string }) => cluster.initProducer(name)),
    });
    add(clusterService, broker.#clusterHandlers());
    add(adminService, broker.#adminHandlers());
    add(queueService, { ListQueues: answerUnary(() => ({ queues: [] })) });
    add(fetchService, {
      Subscribe: (call: Parameters<Handlers<typeof fetchService>["Subscribe"]>[0]) =>
        new FakeSubscriptions(broker, call),
      ListOffsets: broker.#listOffsets,
    });
    add(groupService, broker.#groupHandlers());
    add(statisticsService, cluster.statistics.handlers());
    const port = await new Promise<number>((resolve, reject) => {
      broker.#server.bindAsync("127.0.0.1:0", grpc.ServerCredentials.createInsecure(), (error, bound) =>
        error === null ? resolve(bound) : reject(error),
      );
    });
    broker.#proxy = await TcpProxy.start(port);
    return broker;
  }

  get address(): string {
    return this.proxy.address;
  }

  get proxy(): TcpProxy {
    if (this.#proxy === undefined) throw new Error("the broker is started");
    return this.#proxy;
  }

  async close(): Promise<void> {
    await this.#proxy?.close();
    this.#server.forceShutdown();
  }

  #produce(call: Parameters<Handlers<typeof produceService>["Produce"]>[0]): void {
    this.cluster.produceStreams += 1;
    let turn = Promise.resolve();
    // The broker ignores all batches after the one that broke the connection.
    let isBroken = false;
    const refusedRuns = new Set<string>();
    call.on("data", (request: { batches: readonly ProduceBatch[] }) => {
      for (const batch of request.batches) {
        turn = turn.then(async () => {
          if (isBroken) return;
          const run = `${batch.topic}/${batch.partition} ${batch.run}`;
          const drop = (): void => {
            isBroken = true;
            this.proxy.drop();
          };
          const exhaust = (): void => {
            isBroken = true;
            call.emit("error", {
              code: grpc.status.RESOURCE_EXHAUSTED,
              details: "Sent message larger than max (5000000 vs. 4194304)",
            });
          };
          const result = await this.#take(batch, refusedRuns.has(run), { drop, exhaust });
          const error = result?.error;
          if (
            error != null &&
            !this.cluster.acceptsAfterRefusal &&
            fromStatus(error as StatusMessage).retry !== "never"
          )
            refusedRuns.add(run);
          const response: Init<ProduceResponse> = { results: result === undefined ? [] : [result] };
          if (result !== undefined && !call.destroyed) call.write(response);
        });
      }
    });
    call.on("error", () => {});
    call.on("end", () => call.end());
  }

  async #take(
    produce: ProduceBatch,
    followsRefused: boolean,
    { drop, exhaust }: Record<"drop" | "exhaust", () => void>,
  ): Promise<Init<ProduceResult> | undefined> {
    const { topic, partition, correlationId, batch } = produce;
    this.cluster.received.push({ nodeId: this.nodeId, batch: produce });
    const fault = await this.cluster.onBatch(produce, this);
    const refuse = (error: QuireError): Init<ProduceResult> => ({
      correlationId,
      error: toStatus(error),
      leader:
        this.cluster.topics.has(topic) && this.staleMetadata === undefined ? this.cluster.hint(topic, partition) : null,
    });
    if (followsRefused) return refuse(new QuireError("EARLIER_BATCH_REFUSED", "a batch before this one was refused"));
    if (fault instanceof QuireError) return refuse(fault);
    if (this.staleMetadata !== undefined)
      return refuse(new QuireError("LEADER_UNKNOWN", `broker ${this.nodeId} knows of no leader`));
    if (fault === "drop") drop();
    if (fault === "drop") return undefined;
    try {
      if (this.cluster.partition(topic, partition).leader !== this.nodeId)
        return refuse(new QuireError("NOT_LEADER", `broker ${this.nodeId} does not lead ${topic}/${partition}`));
      const baseOffset = this.cluster.append(topic, partition, batch as RecordBatch);
      if (fault === "append-and-drop") drop();
      if (fault === "append-and-exhaust") exhaust();
      if (fault !== undefined) return undefined;
      return { correlationId, baseOffset, replicasOnDisk: 2, leader: this.cluster.hint(topic, partition) };
    } catch (error) {
      return refuse(error as QuireError);
    }
  }

  #clusterHandlers(): Pick<Handlers<typeof clusterService>, "GetMetadata" | "WatchMetadata"> {
    const { cluster } = this;
    const view = (requested: readonly string[], namedOnly = false): MetadataMessage => {
      const all = this.staleMetadata ?? cluster.metadata(this.nodeId);
      const isIncluded = (name: string): boolean =>
        name !== this.hiddenTopic && ((requested.length === 0 && !namedOnly) || requested.includes(name));
      return { ...all, topics: all.topics.filter(({ name }) => isIncluded(name)) };
    };
    return {
      GetMetadata: (call, callback) => {
        if (cluster.metadataRefusal !== undefined) callback(toServiceError(cluster.metadataRefusal));
        else callback(null, { metadata: view(call.request.topics) });
      },
      WatchMetadata: (call) => {
        const { topics, namedOnly } = call.request;
        this.metadataStreams += 1;
        this.watchedTopics = namedOnly ? topics : undefined;
        const sendSnapshot = (): void => {
          const response: Init<WatchMetadataResponse> = { change: "snapshot", snapshot: view(topics, namedOnly) };
          call.write(response);
        };
        cluster.watchers.add(sendSnapshot);
        const heartbeat = setInterval(() => call.write({ change: "heartbeat", heartbeat: {} }), this.heartbeatMs);
        call.on("cancelled", () => {
          cluster.watchers.delete(sendSnapshot);
          clearInterval(heartbeat);
        });
        sendSnapshot();
      },
    };
  }

  #adminHandlers(): object {
    const { cluster } = this;
    const described = (name: string): Init<TopicMessage> => {
      const { topicId, partitions } = cluster.topicMetadata(name);
      return {
        name,
        topicId,
        partitions: partitions.length,
        replicas: 3,
        writeQuorum: 2,
        readQuorum: 2,
        settings: { flushMode: 1 },
        version: 1,
        partitionStates: partitions,
      };
    };
    return {
      CreateTopic: answerUnary(({ topic }: { topic: TopicMessage }) => {
        if (cluster.topics.has(topic.name)) throw new QuireError("TOPIC_ALREADY_EXISTS", `topic ${topic.name} exists`);
        cluster.createTopic(topic.name, topic.partitions || 1);
        return { topic: described(topic.name) };
      }),
      GetTopic: answerUnary(({ name }: { name: string }) => {
        if (!cluster.topics.has(name)) throw new QuireError("TOPIC_NOT_FOUND", `no topic ${name}`);
        return { topic: described(name) };
      }),
      ListTopics: answerUnary(({ pageToken, namePrefix }: { pageToken: string; namePrefix: string }) => {
        // Pages with one topic test paging.
        const names = [...cluster.topics.keys()].filter((name) => name.startsWith(namePrefix)).sort();
        const at = pageToken === "" ? 0 : names.indexOf(pageToken);
        return { topics: names.slice(at, at + 1).map(described), nextPageToken: names[at + 1] ?? "" };
      }),
      UpdateTopic: answerUnary(({ topic }: { topic: TopicMessage }) => {
        const { partitions } = cluster.topicMetadata(topic.name);
        for (let added = partitions.length; added < topic.partitions; added++) cluster.addPartition(topic.name);
        return { topic: described(topic.name) };
      }),
      TransferLeader: answerUnary(
        ({ topic, partition, nodeId }: { topic: string; partition: number; nodeId: number }) => {
          cluster.elect(topic, partition, nodeId);
          return {};
        },
      ),
      TrimRecords: answerUnary(
        ({ topic, partition, beforeOffset }: { topic: string; partition: number; beforeOffset: number }) => {
          cluster.partition(topic, partition).logStart = beforeOffset;
          return { logStartOffset: beforeOffset };
        },
      ),
      DeleteTopic: answerUnary(({ name }: { name: string }) => {
        if (!cluster.topics.delete(name)) throw new QuireError("TOPIC_NOT_FOUND", `no topic ${name}`);
        cluster.changed();
        return {};
      }),
    };
  }

  #groupHandlers(): object {
    const { groups } = this.cluster;
    const handlers: Pick<Handlers<typeof groupService>, "Join" | "CommitOffsets" | "FetchOffsets"> = {
      Join: (call) => groups.join(this, call),
      CommitOffsets: (call, callback) =>
        void groups.commit(this, call.request).then((answers) => callback(null, { answers })),
      FetchOffsets: (call, callback) => callback(null, { answers: groups.fetch(call.request) }),
    };
    return {
      ...handlers,
      ListGroups: answerUnary((request: ListGroupsRequest) => groups.list(request)),
      DescribeGroup: answerUnary(({ group }: { group: string }) => groups.describe(group)),
      ResetOffsets: answerUnary((request: ResetOffsetsRequest) => groups.reset(request)),
      DeleteGroup: answerUnary(({ group }: { group: string }) => groups.delete(group)),
    };
  }

  readonly #listOffsets: Handlers<typeof fetchService>["ListOffsets"] = (call, callback) => {
    const fault = this.cluster.onListOffsets();
    if (fault === "silent") return;
    const answers = call.request.queries.map(({ topic, partition, position }): Init<OffsetAnswerMessage> => {
      if (fault !== undefined) return { error: toStatus(fault) };
      try {
        const log = this.cluster.partition(topic, partition);
        return { offset: offsetOf(log, position), leader: this.cluster.hint(topic, partition) };
      } catch (error) {
        return { error: toStatus(error as QuireError) };
      }
    });
    callback(null, { answers });
  };
}
