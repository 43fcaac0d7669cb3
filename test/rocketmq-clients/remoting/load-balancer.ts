import { once } from "node:events";
import net from "node:net";

/**
 * Gives each connection to the next port that accepts it, like HAProxy with `roundrobin` and `redispatch`. The clients
 * of one group therefore use different brokers.
 */
export async function startLoadBalancer(ports: readonly number[]): Promise<{ address: string; close(): void }> {
  let turn = 0;
  const forward = (client: net.Socket, triesLeft: number): void => {
    const broker = net.connect({ host: "127.0.0.1", port: ports[turn++ % ports.length] ?? 0, noDelay: true });
    const refused = (): void => (triesLeft > 1 ? forward(client, triesLeft - 1) : void client.destroy());
    broker.once("error", refused).once("connect", () => {
      broker.off("error", refused).on("error", () => {});
      broker.once("close", () => client.destroy());
      client.once("close", () => broker.destroy());
      client.pipe(broker).pipe(client);
    });
  };
  const server = net.createServer({ noDelay: true }, (client) =>
    forward(
      client.on("error", () => {}),
      ports.length,
    ),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  return { address: `127.0.0.1:${(server.address() as net.AddressInfo).port}`, close: () => void server.close() };
}
