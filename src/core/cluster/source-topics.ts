import { limits } from "../../base/limits.ts";
import { targetOf } from "../../base/topics/companion-topic.ts";
import { directSourcesOf } from "../../base/topics/source-topics.ts";
import type { MetadataChange } from "./metadata/metadata-change.ts";
import type { TopicInfo } from "./view.ts";

const NO_SOURCES: readonly string[] = [];

/** The sources of the topics in the cluster metadata. See base/topics/source-topics.ts. */
export class SourceTopics {
  /** Rises when a topic may have gained a source. */
  version = 0;
  /** Has only the topics with sources. */
  readonly #direct = new Map<string, readonly string[]>();

  update(topics: ReadonlyMap<string, TopicInfo>, change: Pick<MetadataChange, "all" | "topics">): void {
    if (change.all) this.#direct.clear();
    for (const name of change.all ? topics.keys() : change.topics) {
      const topic = topics.get(name);
      const sources = topic === undefined ? NO_SOURCES : directSourcesOf(name, topic.settings.kafkaConfigs);
      if (sources.some((source) => this.#direct.get(name)?.includes(source) !== true)) this.version += 1;
      if (sources.length > 0) this.#direct.set(name, sources);
      else this.#direct.delete(name);
    }
  }

  /** Returns the sources of a topic, and theirs. With a final `*`, the name stands for all that begin like it. */
  of(name: string): readonly string[] {
    const isPrefix = name.endsWith("*");
    const first = isPrefix
      ? [...this.#direct].flatMap(([topic, sources]) => (topic.startsWith(name.slice(0, -1)) ? sources : []))
      : this.#directOf(name);
    if (first.length === 0) return NO_SOURCES;
    const all = new Set(first);
    // A loop over a set also visits the elements that are added meanwhile.
    for (const source of all) for (const further of this.#directOf(source)) all.add(further);
    return [...all];
  }

  /** The name counts even if this broker does not know the topic yet. */
  #directOf(name: string): readonly string[] {
    const topic = targetOf(name);
    // A name is not checked yet. One as long as a request could show a chain of sources that takes minutes to follow.
    if (topic.length > limits.topicNameLength) return NO_SOURCES;
    return this.#direct.get(topic) ?? directSourcesOf(topic);
  }
}
