/** The AMQP client that Quire and RabbitMQ both get. */
import { type ChannelModel, type ConfirmChannel, connect } from "amqplib";

export const QUORUM = { arguments: { "x-queue-type": "quorum" } };
export const BODY = Buffer.alloc(100, "x");

/** A stalled server must not lose its clients for missed heartbeats. */
export const connectAmqp = (address: string | undefined): Promise<ChannelModel> =>
  connect(`amqp://${address}?heartbeat=600`);

export interface Channels extends AsyncDisposable {
  readonly all: readonly ConfirmChannel[];
  /** The channels take turns. */
  at(number: number): ConfirmChannel;
}

/** Opens channels with a connection each, which go to the servers in turn. An error of one ends the process. */
export async function openChannels(addresses: readonly string[], count: number): Promise<Channels> {
  const connections = await Promise.all(
    Array.from({ length: count }, (_, at) => connectAmqp(addresses[at % addresses.length])),
  );
  const channels = await Promise.all(connections.map((connection) => connection.createConfirmChannel()));
  return {
    all: channels,
    at: (number) => channels[number % count] as ConfirmChannel,
    async [Symbol.asyncDispose]() {
      await Promise.all(connections.map((connection) => connection.close()));
    },
  };
}

/** Declares quorum queues, and binds each to the exchange. Each of the channels has one request in progress. */
export async function declareBound(
  channels: readonly ConfirmChannel[],
  { exchange, count }: { readonly exchange: string; readonly count: number },
): Promise<void> {
  let next = 0;
  const declare = async (channel: ConfirmChannel): Promise<void> => {
    while (next < count) {
      const queue = `queue-${next++}`;
      await channel.assertQueue(queue, QUORUM);
      await channel.bindQueue(queue, exchange, "");
    }
  };
  await Promise.all(channels.map(declare));
}
