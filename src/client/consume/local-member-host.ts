import { assert, unreachable } from "../../base/assert.ts";
import { Connections } from "../connection/connections.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { GroupMember } from "./group-member.ts";
import { LeaseRenewer } from "./lease-renewer.ts";
import type {
  HostEvent,
  MemberHost,
  MemberHostMessage,
  MemberOptions,
  MemberSecurity,
  StartMemberHost,
} from "./member-messages.ts";

export type MemberHostPorts = Pick<ClientPorts, "clock" | "random" | "dial">;

/**
 * Runs group members in the current thread. The members share connections, which the rest of the client does not use.
 */
export class LocalMemberHost implements MemberHost {
  readonly #ports: MemberHostPorts;
  readonly #onEvent: (event: HostEvent) => void;
  readonly #members = new Map<number, GroupMember>();
  /** The options and connections of all members. Set by the message `start`. */
  #shared: { readonly options: MemberOptions; readonly connections: Connections } | undefined;
  #renewer: LeaseRenewer | undefined;
  #addresses: readonly string[] = [];
  /** The unanswered request for a credential. */
  #asking: { resolve(header: string): void; reject(error: Error): void } | undefined;

  constructor(ports: MemberHostPorts, onEvent: (event: HostEvent) => void) {
    this.#ports = ports;
    this.#onEvent = onEvent;
  }

  post(message: MemberHostMessage): void {
    switch (message.type) {
      case "start":
        this.#shared = { options: message.options, connections: this.#connect(message.options, message.security) };
        this.#renewer = new LeaseRenewer({
          clock: this.#ports.clock,
          connections: this.#shared.connections,
          addresses: () => this.#addresses,
        });
        break;
      case "credential":
        this.#shared?.connections.credentials.replace(message.header);
        this.#asking?.resolve(message.header);
        break;
      case "credential-failed":
        this.#asking?.reject(new Error(message.message));
        break;
      case "addresses":
        this.#addresses = message.addresses;
        this.#shared?.connections.retain(new Set(message.addresses));
        this.#shared?.connections.waits.setDown(message.down);
        for (const address of message.silent) this.#shared?.connections.checks.assumeSilent(address);
        break;
      case "join":
        this.#join(message);
        break;
      case "owned":
        this.#members.get(message.id)?.reportOwned(message.stream, message.version, message.partitions);
        break;
      case "leave":
        this.#members.get(message.id)?.leave();
        break;
      case "renew":
        this.#renewer?.add(message.plan);
        this.#onEvent({ type: "renewing", workerId: message.plan.workerId });
        break;
      case "stop-renewing":
        this.#renewer?.delete(message.workerId);
        break;
      case "alive":
        this.#renewer?.alive();
        break;
      default:
        unreachable(message);
    }
  }

  close(): void {
    for (const member of this.#members.values()) member.close();
    this.#members.clear();
    this.#renewer?.close();
    this.#shared?.connections.close();
  }

  #connect(options: MemberOptions, { tls, login, clientId = "" }: Partial<MemberSecurity> = {}): Connections {
    const header = (refused?: string): Promise<string> =>
      new Promise((resolve, reject) => {
        this.#asking = { resolve, reject };
        this.#onEvent({ type: "credential-needed", refused });
      });
    return new Connections(
      { ...options, clientId, tls: tls && (() => tls), login: login && { ...login, header } },
      this.#ports,
    );
  }

  #join({ id, plan, owned, activity }: Extract<MemberHostMessage, { type: "join" }>): void {
    assert(this.#shared !== undefined, "a host is started before members join");
    const parts = { ...this.#ports, ...this.#shared, addresses: () => this.#addresses };
    const member = new GroupMember(plan, owned, activity, parts, (event) => this.#onEvent({ ...event, id }));
    this.#members.set(id, member);
    void member.run().then(() => this.#members.delete(id));
  }
}

export const startLocalMemberHost =
  (ports: MemberHostPorts): StartMemberHost =>
  (onEvent) =>
    new LocalMemberHost(ports, onEvent);
