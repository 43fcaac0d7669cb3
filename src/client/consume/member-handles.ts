import type { OwnedPartitionMessage } from "../../wire/generated/messages.ts";
import type { Connections } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { HandlerActivity } from "./handler-activity.ts";
import { startLocalMemberHost } from "./local-member-host.ts";
import type {
  HostEvent,
  MemberEvent,
  MemberHost,
  MemberPlan,
  RenewalPlan,
  StartMemberHost,
} from "./member-messages.ts";

interface Member {
  readonly plan: MemberPlan;
  readonly activity: HandlerActivity;
  readonly onEvent: (event: MemberEvent) => void;
  owned: readonly OwnedPartitionMessage[];
}

/** A consumer's access to its group member, which may run in another thread. */
export interface MemberHandle {
  reportOwned(stream: number, version: number, partitions: readonly OwnedPartitionMessage[]): void;
  leave(): void;
}

/**
 * The group members of one client. They share a `MemberHost`, which starts when the first member joins. If the thread
 * of the host fails, the members continue in the thread of the client.
 */
export class MemberHandles {
  readonly #options: ClientOptions;
  readonly #ports: ClientPorts;
  readonly #metadata: Metadata;
  readonly #connections: Connections;
  readonly #members = new Map<number, Member>();
  /** By the id of the worker. */
  readonly #renewals = new Map<string, { readonly plan: RenewalPlan; readonly onStarted: () => void }>();
  #nextId = 1;
  #host: MemberHost | undefined;
  #stopWatching: () => void = () => {};
  /** The addresses that were last sent to the host, separated by spaces. */
  #sentAddresses = "";

  constructor(options: ClientOptions, ports: ClientPorts, metadata: Metadata, connections: Connections) {
    this.#options = options;
    this.#ports = ports;
    this.#metadata = metadata;
    this.#connections = connections;
    connections.credentials.onChange((header) => this.#host?.post({ type: "credential", header }));
  }

  join(plan: MemberPlan, activity: HandlerActivity, onEvent: (event: MemberEvent) => void): MemberHandle {
    const id = this.#nextId++;
    const member: Member = { plan, activity, onEvent, owned: [] };
    this.#members.set(id, member);
    if (this.#host === undefined) this.#start(this.#ports.startMemberHost ?? startLocalMemberHost(this.#ports));
    else this.#join(id, member);
    return {
      reportOwned: (stream, version, partitions) => {
        member.owned = partitions;
        if (this.#members.has(id)) this.#host?.post({ type: "owned", id, stream, version, partitions });
      },
      leave: () => {
        if (this.#members.has(id)) this.#host?.post({ type: "leave", id });
      },
    };
  }

  /** Lets the host renew the leases of a worker while this thread is blocked. `started` resolves when the host runs. */
  renewLeases(plan: RenewalPlan): { readonly started: Promise<void>; stop(): void } {
    const { workerId } = plan;
    const started = new Promise<void>((onStarted) => this.#renewals.set(workerId, { plan, onStarted }));
    if (this.#host === undefined) this.#start(this.#ports.startMemberHost ?? startLocalMemberHost(this.#ports));
    else this.#host.post({ type: "renew", plan });
    return {
      started,
      stop: () => void (this.#renewals.delete(workerId) && this.#host?.post({ type: "stop-renewing", workerId })),
    };
  }

  /** Tells the host that this thread is not blocked. */
  alive(): void {
    this.#host?.post({ type: "alive" });
  }

  close(): void {
    this.#stopWatching();
    this.#renewals.clear();
    this.#members.clear();
    this.#host?.close();
    this.#host = undefined;
  }

  #start(startHost: StartMemberHost): void {
    this.#host = startHost(
      (event) => this.#onEvent(event),
      (error) => this.#continueLocally(error),
    );
    const {
      brokers,
      direct,
      keepaliveTimeMs,
      keepaliveTimeoutMs,
      retryDelayMsMin,
      retryDelayMsMax,
      silenceMs,
      stallMs,
      tls,
      login,
    } = this.#options;
    const { clientId, credentials } = this.#connections;
    const security = { tls: tls?.(), login: login && { isRenewable: login.isRenewable }, clientId };
    this.#host.post({
      type: "start",
      options: {
        keepaliveTimeMs,
        keepaliveTimeoutMs,
        retryDelayMsMin,
        retryDelayMsMax,
        silenceMs,
        stallMs,
        ...(!direct && { direct, brokers }),
      },
      security,
    });
    if (login !== undefined) this.#host.post({ type: "credential", header: credentials.current.header });
    this.#sentAddresses = "";
    this.#sendAddresses();
    this.#stopWatching();
    this.#stopWatching = this.#metadata.onChange(() => this.#sendAddresses());
    for (const [id, member] of this.#members) this.#join(id, member);
    for (const { plan } of this.#renewals.values()) this.#host.post({ type: "renew", plan });
  }

  /**
   * Moves the members to the thread of the client. They keep their partitions if they join again within the session
   * timeout.
   */
  #continueLocally(error: unknown): void {
    this.#options.logger.warn(
      { error },
      "the thread for consumer group members has failed; " +
        "a handler that blocks the event loop may now lose its partitions or jobs",
    );
    if (this.#host === undefined && this.#members.size === 0) return;
    this.#start(startLocalMemberHost(this.#ports));
  }

  #join(id: number, { plan, owned, activity }: Member): void {
    this.#host?.post({ type: "join", id, plan, owned, activity: activity.memory });
  }

  #sendAddresses(): void {
    const addresses = this.#metadata.addresses();
    const down = this.#metadata.cache.downAddresses();
    const text = [...addresses, ...down].join(" ");
    if (text === this.#sentAddresses) return;
    this.#sentAddresses = text;
    const silent = down.filter((address) => this.#connections.checks.lastResult(address)?.condition === "silent");
    this.#host?.post({ type: "addresses", addresses, down, silent });
  }

  async #sendCredential(refused: string | undefined): Promise<void> {
    const { credentials } = this.#connections;
    if (credentials.current.header === refused) credentials.current.state = "refused";
    try {
      if (credentials.isDue) await credentials.renew();
      this.#host?.post({ type: "credential", header: credentials.current.header });
    } catch (thrown) {
      this.#host?.post({ type: "credential-failed", message: String((thrown as Error).cause) });
    }
  }

  #onEvent(event: HostEvent): void {
    if (event.type === "credential-needed") return void this.#sendCredential(event.refused);
    if (event.type === "renewing") return this.#renewals.get(event.workerId)?.onStarted();
    const member = this.#members.get(event.id);
    if (event.type === "ended") this.#members.delete(event.id);
    member?.onEvent(event);
  }
}
