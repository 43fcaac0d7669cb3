import type { ScopedName } from "../../../base/queues/served-queue.ts";

/**
 * The fields of a metadata snapshot that belong to protocols. A section leaves its field out until it is used. A field
 * is never renamed or reused.
 */
export const SECTION_FIELDS = ["amqp", "mqtt"] as const;
export type SectionField = (typeof SECTION_FIELDS)[number];

/** The class of a protocol's section of the cluster metadata. It identifies the section, and gives its type. */
export interface SectionKey<Section extends object> {
  new (): Section;
  readonly field: SectionField;
}

type HandlersOf<Section> = Section extends { readonly commands: infer Commands } ? Commands[keyof Commands] : never;
type CommandOfHandler<Handler> = Handler extends (command: infer Command, context: never) => unknown ? Command : never;
type ResultOfHandler<Handler, Kind> = Handler extends (
  command: infer Command,
  context: never,
) => { readonly result: infer Result }
  ? Command extends { readonly kind: Kind }
    ? Result
    : never
  : never;

/** The commands of a section, or of a union of sections. */
export type CommandOf<Section> = CommandOfHandler<HandlersOf<Section>>;
export type ResultOf<Section, Kind = string> = ResultOfHandler<HandlersOf<Section>, Kind>;

/** A protocol's queue that keeps its messages in a topic. */
export interface TopicQueue extends ScopedName {
  /** False if the queue has adopted an ordinary topic. */
  readonly ownsTopic: boolean;
  /** The id of the queue group that serves the queue. A stream has none. */
  readonly group: number | undefined;
}
