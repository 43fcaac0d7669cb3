import type { CommandOf, ResultOf, SectionKey } from "./metadata/section-key.ts";
import type { TopicSettings } from "./view.ts";

/**
 * Lets a protocol change its section of the cluster metadata. `ClusterAdmin` names the errors of a broker that is not
 * the controller.
 */
export interface SectionsAdmin {
  /**
   * Proposes the command that `decide` returns. Must be called on the controller.
   * @param decide may throw a refusal. It gets the controller's defaults for new topics
   * @throws QuireError the refusal of `decide` or of the command
   */
  changeSection<Section extends object>(
    key: SectionKey<Section>,
    decide: (topicDefaults: TopicSettings) => CommandOf<Section> & { readonly kind: string },
  ): Promise<ResultOf<Section>>;
  /**
   * Must be called on the controller. Returns a log index that covers all metadata that was committed before the call,
   * and that the controller has applied.
   */
  newestMetadataIndex(): Promise<number>;
  /** Returns the log index through which this broker has applied the metadata. */
  appliedMetadataIndex(): number;
}
