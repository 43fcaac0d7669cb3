import { refuse } from "../refusal.js";

/** The numbers of the protocol. */
const KINDS: Readonly<Record<number, "topic" | "broker">> = { 2: "topic", 4: "broker" };

export interface ConfigResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export const keyOfResource = ({ resourceType, resourceName }: ConfigResource): string => `${resourceType} ${resourceName}`;

export const kindOf = ({ resourceType }: ConfigResource): "topic" | "broker" =>
  KINDS[resourceType] ?? refuse("INVALID_REQUEST", `the resource type is ${resourceType}; Quire has configurations only for topics (2) and brokers (4)`);
