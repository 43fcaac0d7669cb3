import type { BatchOptions, Packing } from "../../support/kafka-records.ts";

/** In every text of a step, this sign stands for the name of the sequence. */
export const OWN = "§";
/** The length of that name. */
export const OWN_LENGTH = 11;

/** Stands for a value that a broker has chosen, such as `p0.epoch`. */
export interface Role {
  readonly role: string;
  /** The value while the role is unknown. */
  readonly or: unknown;
  readonly plus?: number;
}

export const role = (name: string, or: unknown, plus = 0): Role => ({ role: name, or, ...(plus !== 0 && { plus }) });

/** A number stands for a text of that many bytes. */
export type Bytes = string | number | null;

export interface RecordPlan {
  readonly key: Bytes;
  readonly value: Bytes;
  readonly timestampMs?: number | Role;
  readonly headers?: readonly (readonly [string, Bytes])[];
}

export type Damage = "checksum" | "cut" | "count" | "twice" | "magic" | "baseOffset";

/** Stands for the bytes of a batch. */
export interface BatchPlan extends Pick<BatchOptions, "attributes" | "maxTimestampMs"> {
  readonly batch: readonly RecordPlan[];
  readonly packing?: Packing;
  readonly producer?: readonly [id: unknown, epoch: unknown, sequence: unknown];
  readonly damage?: Damage;
}

/** The broker that is asked. `other` chooses a broker that does not have the role. */
export type Target =
  | { readonly broker: number }
  | { readonly topic: string; readonly partition: number; readonly other?: true }
  | { readonly key: string; readonly keyType: number; readonly other?: true }
  | { readonly controller: true }
  /** The lists of all brokers are joined. */
  | { readonly everyBroker: true };

export interface Step {
  readonly api: string;
  readonly version: number;
  readonly to: Target;
  readonly request: object;
  /** The client id. It has its own connections, and learns the roles that begin with it. */
  readonly client?: string;
  /** Whether the client logs in as the sequence's user. The others may do everything. */
  readonly logsIn?: true;
  /** The ACLs before this step on which Quire decides differently on purpose. */
  readonly after?: readonly string[];
  /** Later records are not compared, because Kafka ends a fetch with a segment. */
  readonly endOffset?: number;
  /** The request is repeated until the JSON of the answer contains this text. */
  readonly awaits?: string;
}

/** Returns a version that both brokers serve, within these bounds. */
export type VersionOf = (api: string, min?: number, max?: number) => number;
