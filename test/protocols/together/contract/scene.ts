import assert from "node:assert/strict";
import { portOf } from "../../../../src/base/address.ts";
import { BALANCER, type ContractCluster, NODE_IDS } from "../../../support/contract-cluster.ts";
import { TcpProxy } from "../../../support/tcp-proxy.ts";
import { until } from "../../../support/until.ts";
import { type Client, type Credentials, type Driver, Refusal, type RefusalKind } from "./driver.ts";
import { grpcCallsDriver } from "./grpc-drivers.ts";

export interface User {
  readonly name: string;
  /** For Quire's own API. */
  readonly apiToken: string;
  readonly tokenId: string;
  readonly credentials: { readonly token: string };
}

export type Outcome = "done" | RefusalKind;

export const outcomeOf = (work: Promise<unknown>): Promise<Outcome> =>
  work.then(
    () => "done",
    (thrown: unknown) => (thrown instanceof Refusal ? thrown.kind : Promise.reject(thrown)),
  );

let names = 0;
const newName = (kind: string): string => `${kind}-${++names}`;

/** What one claim uses with one driver: an empty topic, one broker, and two new users who may write and read. */
export class Scene implements AsyncDisposable {
  readonly topic = newName("topic");
  readonly cluster: ContractCluster;
  readonly #driver: Driver;
  readonly #clients: Client[] = [];
  readonly #proxies: TcpProxy[] = [];
  #address = "";
  /** The broker to which all clients connect. */
  nodeId = 0;
  /** The user whom the claim is about. */
  user!: User;
  /** A user who must not notice. */
  bystander!: User;

  private constructor(cluster: ContractCluster, driver: Driver) {
    this.cluster = cluster;
    this.#driver = driver;
  }

  /**
   * @param options.through the broker for the clients. The topic then has three replicas instead of one, so that it
   *   outlives that broker
   * @param options.quota the quota of `user`
   */
  static async create(
    cluster: ContractCluster,
    driver: Driver,
    options: { through?: number; quota?: object } = {},
  ): Promise<Scene> {
    const scene = new Scene(cluster, driver);
    [scene.user, scene.bystander] = await Promise.all([scene.#createUser(), scene.#createUser()]);
    if (options.quota !== undefined) await cluster.admin.security.setQuota({ user: scene.user.name, ...options.quota });
    // The topic comes last, because a broker that serves it has then applied all the rest.
    scene.nodeId = await scene.#createTopic(options.through);
    scene.#address = await cluster.addressOf(scene.nodeId, driver.protocol);
    await driver.objects?.create({
      address: scene.#address,
      ca: cluster.ca,
      certificate: cluster.adminCertificate,
      admin: cluster.admin,
      topic: scene.topic,
    });
    await scene.untilSubscribing(scene.bystander, "done");
    return scene;
  }

  async connect(credentials: Credentials | undefined, address = this.#address): Promise<Client> {
    const client = await this.#driver.connect({ address, ca: this.cluster.ca, credentials, topic: this.topic });
    this.#clients.push(client);
    return client;
  }

  /** Connects `user` through a proxy, with which a claim makes the client misbehave. */
  async connectThroughProxy(): Promise<{ client: Client; proxy: TcpProxy }> {
    const proxy = await TcpProxy.start(portOf(this.#address));
    this.#proxies.push(proxy);
    return { client: await this.connect(this.user.credentials, proxy.address), proxy };
  }

  /** Returns the address of a load balancer that sends this header. */
  async balancerWith(header: Buffer, port = portOf(this.#address)): Promise<string> {
    const proxy = await TcpProxy.start(port);
    this.#proxies.push(proxy);
    proxy.actAs({ host: BALANCER, header });
    return proxy.address;
  }

  /** Returns the outcome of one request on a new connection. */
  async attempt(credentials: Credentials | undefined, request: (client: Client) => Promise<unknown>): Promise<Outcome> {
    return await outcomeOf(this.connect(credentials).then((client) => request(client).finally(() => client.close())));
  }

  /** Waits until the broker has applied a change, which it shows by this outcome of a new subscription. */
  untilSubscribing({ credentials }: User, outcome: Outcome): Promise<void> {
    return until(
      async () => (await this.attempt(credentials, (client) => client.subscribe())) === outcome,
      `a new subscription is ${outcome}`,
    );
  }

  /** Takes the rules for writing and reading from `user`, who may still see the topic. */
  async withdrawRules(): Promise<void> {
    await this.cluster.admin.security.changeRules({ remove: this.#rulesOf(this.user.name, ["write", "read"]) });
    await this.untilSubscribing(this.user, "denied");
  }

  /** Returns the values in the topic. */
  async stored(): Promise<string[]> {
    const end =
      (await this.cluster.admin.topic(this.topic).offsets("latest")).get(0) ?? assert.fail("the topic has a partition");
    const { brokers, ca } = this.cluster;
    const address = brokers.brokers.find(({ isRunning }) => isRunning)?.address ?? "";
    const client = await grpcCallsDriver.connect({
      address,
      ca,
      credentials: { token: this.bystander.apiToken },
      topic: this.topic,
    });
    this.#clients.push(client);
    const [subscription, values] = [await client.subscribe(), [] as string[]];
    while (values.length < end) values.push(await subscription.next());
    return values;
  }

  /** Closes all clients. Every claim includes that the broker then holds nothing for them. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients) client.close();
    await Promise.all(this.#proxies.map((proxy) => proxy.close()));
    if (this.cluster.brokers.broker(this.nodeId).isRunning) await this.cluster.untilNothingHeld(this.nodeId);
  }

  #rulesOf(user: string, operations: readonly ("describe" | "write" | "read")[]) {
    return operations.flatMap((operation) => {
      const core = (operation === "read" ? (["topic", "group"] as const) : (["topic"] as const)).map((resource) => ({
        resource,
        name: this.topic,
      }));
      if (operation === "read") core.push({ resource: "group", name: `${this.topic}-*` });
      const own = this.#driver.objects?.permissionOf(operation, this.topic);
      return [...core, ...(own === undefined ? [] : [own])].map((object) => ({
        principal: `user:${user}`,
        operation,
        ...object,
      }));
    });
  }

  async #createUser(): Promise<User> {
    const { security } = this.cluster.admin;
    const name = newName("user");
    await security.createUser(name);
    const [{ id, secret }] = await Promise.all([
      security.createToken({ user: name }),
      security.changeRules({ add: this.#rulesOf(name, ["describe", "write", "read"]) }),
    ]);
    const key = this.#driver.usesAccessKeys ? await security.createToken({ user: name, accessKey: true }) : undefined;
    return {
      name,
      apiToken: secret,
      tokenId: key?.id ?? id,
      credentials: { token: key === undefined ? secret : `${key.id} ${key.secret}` },
    };
  }

  /** Returns the broker for the clients. */
  async #createTopic(through: number | undefined): Promise<number> {
    const topic = this.cluster.admin.topic(this.topic);
    const { needsLeader } = this.#driver;
    const other = (nodeId: number): number => (nodeId % NODE_IDS.length) + 1;
    await topic.create({ partitions: 1, replicas: through === undefined ? 1 : NODE_IDS.length });
    if (through !== undefined) {
      const leader = needsLeader ? through : other(through);
      // Only the preferred leader keeps its leadership.
      await this.cluster.admin.admin.startMoves([
        { topic: this.topic, partition: 0, target: [leader, other(leader), other(other(leader))] },
      ]);
      await topic.transferLeader(0, leader);
      return through;
    }
    const leader = (await topic.partitions())[0]?.replicas[0] ?? assert.fail("the partition has a replica");
    return needsLeader ? leader : other(leader);
  }
}
