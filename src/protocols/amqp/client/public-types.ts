/** The types that the package exports for AMQP. */

export type { ImportEntry, ImportOutcome } from "../../../base/import-entry.ts";
export type { AmqpKind } from "../model/descriptions.ts";
export type { AmqpGetMode } from "../model/get-modes.ts";
export type { AmqpName } from "../model/topology.ts";
export type { AmqpAdmin, AmqpPageOptions, ImportDefinitionsOptions, ListAmqpOptions } from "./amqp.ts";
export type {
  AmqpDeclarations,
  AmqpDetails,
  AmqpGotMessage,
  AmqpMoved,
  AmqpNames,
  AmqpNewMessage,
  AmqpObjects,
  AmqpQueueStorage,
} from "./amqp-description.ts";
