import { refuse } from "../refusal.ts";

/** The numbers of the protocol. */
const KINDS: Readonly<Record<number, "topic" | "broker" | "group">> = { 2: "topic", 4: "broker", 32: "group" };

export interface ConfigResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export const keyOfResource = ({ resourceType, resourceName }: ConfigResource): string =>
  `${resourceType} ${resourceName}`;

export const kindOf = ({ resourceType }: ConfigResource): "topic" | "broker" | "group" =>
  KINDS[resourceType] ??
  refuse(
    "INVALID_REQUEST",
    `the resource type is ${resourceType}; ` +
      "Quire has configurations only for topics (2), brokers (4) and share groups (32)",
  );
