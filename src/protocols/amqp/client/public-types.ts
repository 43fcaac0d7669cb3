/** The types that the package exports for AMQP. */

export type { ImportEntry, ImportOutcome } from "../../../base/import-entry.js";
export type { AmqpKind } from "../model/descriptions.js";
export type { AmqpGetMode } from "../model/get-modes.js";
export type { AmqpName } from "../model/topology.js";
export type { AmqpAdmin, AmqpPageOptions, ImportDefinitionsOptions, ListAmqpOptions } from "./amqp.js";
export type {
  AmqpDeclarations,
  AmqpDetails,
  AmqpGotMessage,
  AmqpMoved,
  AmqpNames,
  AmqpNewMessage,
  AmqpObjects,
  AmqpQueueStorage,
} from "./amqp-description.js";
