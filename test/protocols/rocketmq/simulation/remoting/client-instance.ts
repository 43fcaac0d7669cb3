import { RequestCode, ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import type { RawFrame } from "../../support/remoting-frames.ts";
import { ClientConnection, type Request } from "./client-connection.ts";
import type { RemotingLife } from "./remoting-life.ts";
import { JAVA } from "./remoting-plan.ts";

interface InstanceOptions {
  readonly topics: readonly string[];
  /** The body of its heartbeats, without the client id. */
  readonly heartbeat: object;
  readonly onCommand: (command: RawFrame, from: string) => void;
}

interface CallOptions {
  readonly timeoutMs?: number;
  /** Default: the broker of the latest route. */
  readonly address?: string | undefined;
  /** The codes beside SUCCESS that the request may deserve. */
  readonly expected?: readonly number[];
}

/** Faults explain only these refusals. */
const TRANSIENT: readonly number[] = [ResponseCode.SYSTEM_BUSY, ResponseCode.SERVICE_NOT_AVAILABLE];

/** What the producers and consumers of a Java process share: an id, connections, cached routes and heartbeats. */
export class ClientInstance {
  readonly id: string;
  isStopped = false;
  /** The number of queues of each topic that has a route. */
  readonly queues = new Map<string, number>();
  readonly #life: RemotingLife;
  readonly #options: InstanceOptions;
  readonly #connections = new Map<string, ClientConnection>();
  #nameServer: string | undefined;
  #broker: string | undefined;
  #opaque = 0;

  constructor(life: RemotingLife, options: InstanceOptions) {
    this.id = `${life.process.machine.name}@${life.number}#${Math.floor(life.now())}`;
    this.#life = life;
    this.#options = options;
  }

  /** The connection to the broker of the latest route. */
  get connection(): ClientConnection | undefined {
    return this.#connections.get(this.#broker ?? "");
  }

  async start(): Promise<void> {
    await this.#refreshRoutes();
    await this.heartbeat();
    this.every(JAVA.routeMs, () => this.#refreshRoutes());
    this.every(JAVA.heartbeatMs, () => this.heartbeat());
    // A load balancer may cut a connection at any time, which the broker takes for the client's end.
    const { random, run } = this.#life;
    this.every(random.between(2_000, 20_000), () => {
      if (run.phase === "faults") this.connection?.close();
    });
  }

  stop(): void {
    this.isStopped = true;
    for (const connection of this.#connections.values()) connection.close();
  }

  every(periodMs: number, work: () => unknown): void {
    const { pause, detach } = this.#life;
    const repeat = async (): Promise<void> => {
      for (await pause(periodMs); !this.isStopped; await pause(periodMs)) await work();
    };
    detach(repeat());
  }

  async heartbeat(): Promise<void> {
    await this.call({ code: RequestCode.HEART_BEAT, body: { clientID: this.id, ...this.#options.heartbeat } });
  }

  /** Returns undefined after a timeout, a lost connection or a transient error. */
  async call(request: Request, options: CallOptions = {}): Promise<RawFrame | undefined> {
    const { timeoutMs = JAVA.timeoutMs, address = this.#broker, expected = [] } = options;
    const { process, random, run } = this.#life;
    const connection = this.#connectionTo(address);
    if (connection === undefined) return undefined;
    const answer = await new Promise<RawFrame | undefined>((resolve) => {
      const timer = process.clock.after(timeoutMs, () => {
        resolve(undefined);
        // Releases and settings differ in this.
        if (random.oneIn(2)) connection.close();
      });
      connection.send(request, ++this.#opaque, (frame) => {
        timer.cancel();
        resolve(frame);
      });
    });
    if (answer?.code === ResponseCode.SUCCESS || (answer !== undefined && expected.includes(answer.code)))
      return answer;
    const describe = (): string => `request ${request.code} to ${address} gets ${answer?.code}: ${answer?.remark}`;
    process.world.log(process.name, describe);
    const isStoreDamaged = answer?.remark.includes("a broker that still has them repairs it") === true;
    if (answer !== undefined && !TRANSIENT.includes(answer.code) && !isStoreDamaged)
      run.ledger.complain("a fault explains each refusal", describe());
    return undefined;
  }

  oneWay(request: Request, address = this.#broker): void {
    this.#connectionTo(address)?.send(request, ++this.#opaque);
  }

  /** Java keeps a name server until it fails. Go, and a client behind a load balancer, change it at any time. */
  async #refreshRoutes(): Promise<void> {
    const { random, run } = this.#life;
    if (random.oneIn(4)) this.#nameServer = undefined;
    for (const topic of this.#options.topics) {
      this.#nameServer ??= random.pick(run.nameServers);
      const answer = await this.call(
        { code: RequestCode.GET_ROUTEINFO_BY_TOPIC, fields: { topic } },
        { address: this.#nameServer, expected: [ResponseCode.TOPIC_NOT_EXIST] },
      );
      if (answer === undefined) this.#nameServer = undefined;
      if (answer?.code !== ResponseCode.SUCCESS) continue;
      // RocketMQ's JSON has numbers as keys.
      const { brokerDatas, queueDatas } = JSON.parse(answer.body.toString().replace("{0:", '{"0":'));
      this.#broker = brokerDatas[0].brokerAddrs[0];
      this.queues.set(topic, queueDatas[0].readQueueNums);
    }
  }

  #connectionTo(address: string | undefined): ClientConnection | undefined {
    if (address === undefined || this.isStopped) return undefined;
    if (this.#connections.get(address)?.isOpen !== true) {
      const onCommand = (command: RawFrame): void => this.#options.onCommand(command, address);
      this.#connections.set(address, new ClientConnection(this.#life.connectSocket(address), onCommand));
    }
    return this.#connections.get(address);
  }
}
