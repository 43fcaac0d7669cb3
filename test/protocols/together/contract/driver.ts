/**
 * What the contract suite needs from a protocol. A driver is a minimal client: it neither retries a refusal nor
 * connects again.
 */

import type { Permission } from "../../../../src/base/access/access.ts";
import type { Quire } from "../../../../src/client/index.ts";
import type { Certificate } from "../../../support/contract-cluster.ts";

export interface Driver {
  readonly name: string;
  /** Selects the port of the broker. */
  readonly protocol: string | "grpc";
  /** If false, the suite connects to a broker that does not lead the topic. */
  readonly needsLeader: boolean;
  /**
   * Whether clients log in only with access keys. `Credentials.token` is then the id and the secret, with a space
   * between them.
   */
  readonly usesAccessKeys?: boolean;
  /** Present if clients reach a topic through objects of the protocol. */
  readonly objects?: ProtocolObjects;
  /** Opens one connection with TLS. Wrong credentials may be refused here, or by the first request. */
  connect(options: ConnectOptions): Promise<Client>;
}

export interface ProtocolObjects {
  /** Returns the object on which a user needs the operation, in place of the topic. */
  permissionOf(
    operation: "describe" | "write" | "read",
    topic: string,
  ): Pick<Permission, "resource" | "name"> | undefined;
  /** Creates them with the administrator's certificate. */
  create(
    options: Omit<ConnectOptions, "credentials"> & { readonly certificate: Certificate; readonly admin: Quire },
  ): Promise<void>;
}

export type Credentials = { readonly token: string } | { readonly user: string; readonly password: string };

export interface ConnectOptions {
  readonly address: string;
  /** The certificate of the authority. */
  readonly ca: Buffer;
  readonly credentials: Credentials | undefined;
  /**
   * It has one partition. A protocol that needs a group or a queue gives it this name too. Further groups begin with it
   * and a hyphen.
   */
  readonly topic: string;
}

/** Every promise rejects with a `Refusal`, unless the broker has broken the protocol. */
export interface Client {
  /** Writes one record, and resolves when the broker has confirmed it. */
  write(value: string): Promise<void>;
  /** Resolves when the broker has accepted a subscription. The topic is empty until then. */
  subscribe(): Promise<Subscription>;
  /**
   * Like `subscribe`, but allows the broker to send this many records without a further message from the client. A
   * protocol with credit grants enough of it. A protocol that polls sends this many requests for the first record.
   */
  subscribeGreedily(records: number): Promise<Subscription>;
  close(): void;
}

export interface Subscription {
  /** Waits for the value of the next record. */
  next(): Promise<string>;
  /**
   * Only in MQTT, where the broker cannot end a subscription, and skips denied records. Closes the connection behind
   * the records that were sent.
   */
  finish?(): Promise<void>;
}

/** `closed` means that the connection has ended without an answer. */
export type RefusalKind = "unauthenticated" | "denied" | "too-large" | "unavailable" | "closed";

export class Refusal extends Error {
  readonly kind: RefusalKind;

  constructor(kind: RefusalKind, message: string) {
    super(`${kind}: ${message}`);
    this.kind = kind;
  }
}
