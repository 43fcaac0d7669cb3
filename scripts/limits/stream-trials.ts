/** The limits of the port for gRPC clients. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { limits } from "../../src/base/limits.ts";
import { openBidi, openServerStream } from "../../src/wire/call.ts";
import { dial } from "../../src/wire/channel/grpc-channel.ts";
import { clientChannelOptions } from "../../src/wire/channel-options.ts";
import { fetchService, produceService } from "../../src/wire/services.ts";
import type { Cluster } from "../bench/cluster.ts";
import { forEachNumber } from "../bench/scenario.ts";
import { AT_ONCE, type Trials } from "./trial.ts";

/** The trial's own client has some connections to the broker. */
const OWN_CONNECTIONS_MAX = 20;
const STREAMS_PER_CONNECTION = 1_000;

/** Without the scheme, each channel gets a resolver, which holds a file open in some builds of Node. */
const connectTo = ({ local }: Cluster) =>
  dial(`ipv4:${local.addresses[0]}`, { ...clientChannelOptions, "grpc.use_local_subchannel_pool": 1 });

/** The restart ends the streams that stay open. */
const ignore = (): void => {};

export const STREAM_TRIALS: Trials = {
  connections: {
    limit: limits.connectionsPerServer,
    fullSize: limits.connectionsPerServer - OWN_CONNECTIONS_MAX,
    refusal: /UNAVAILABLE/,
    populate(cluster, count) {
      const topic = cluster.quire.topic("of-connections");
      const add = async (): Promise<void> => {
        const stream = openBidi(connectTo(cluster), produceService.Send).on("error", ignore);
        stream.write({ topic: topic.name, records: [{ value: Buffer.from("0") }] });
        await once(stream, "data");
      };
      return {
        add,
        create: () => topic.create({ partitions: 1 }),
        async use(round) {
          await forEachNumber(count, AT_ONCE, add);
          assert.equal((await topic.offsets("latest")).get(0), count * (round + 1));
        },
      };
    },
  },

  streams: {
    limit: limits.streamsPerBroker,
    populate(cluster, count) {
      const topic = cluster.quire.topic("of-streams");
      /** Resolves when the stream has sent its first message, which has no records. */
      const follow = async (connection = connectTo(cluster)) => {
        const stream = openServerStream(connection, fetchService.Follow, { topic: topic.name }).on("error", ignore);
        await once(stream, "data");
        return {
          record: new Promise((resolve) => stream.on("data", ({ records }) => records.length > 0 && resolve(0))),
        };
      };
      return {
        add: () => follow(),
        create: () => topic.create({ partitions: 1 }),
        async use(round) {
          const connections = Array.from({ length: Math.ceil(count / STREAMS_PER_CONNECTION) }, () =>
            connectTo(cluster),
          );
          const records: Promise<unknown>[] = [];
          await forEachNumber(count, AT_ONCE, async (at) =>
            records.push((await follow(connections[at % connections.length])).record),
          );
          await topic.send(round);
          await Promise.all(records);
        },
      };
    },
  },
};
