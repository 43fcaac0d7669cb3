import { isDeepStrictEqual } from "node:util";
import { QuireError } from "../../base/errors.ts";
import type { ShareGroupConfigs } from "../../client/backup/backup-calls.ts";
import { at, attempt, type MirrorContext } from "./mirror-context.ts";

const SUBJECT = "share group ";

const byGroup = (all: readonly ShareGroupConfigs[]) => new Map(all.map(({ group, configs }) => [group, configs]));

/** Copies the configurations of Kafka's share groups. They belong to names, which may not read any topic yet. */
export class ShareMirror {
  readonly #context: MirrorContext;
  /**
   * The groups whose configurations in the target are known to come from the source, so that their removal is copied
   * too.
   */
  #copied = new Set<string>();

  constructor(context: MirrorContext) {
    this.#context = context;
  }

  /** @param mirrored the names of the share groups whose queue groups are copied */
  async round(mirrored: readonly string[]): Promise<void> {
    let changes: Change[] = [];
    await attempt(this.#context, "share groups", async () => {
      changes = await this.#changes(mirrored);
      const subjects = new Set(changes.map(({ group }) => SUBJECT + group));
      this.#context.findings.forget((subject) => subject.startsWith(SUBJECT) && !subjects.has(subject));
    });
    await Promise.all(
      changes.map((change) => attempt(this.#context, SUBJECT + change.group, () => this.#write(change))),
    );
  }

  async #changes(mirrored: readonly string[]): Promise<Change[]> {
    const { source, target, choice } = this.#context;
    const wanted = byGroup((await at("source", source.shareConfigs())).filter(({ group }) => choice.hasGroup(group)));
    const names = [...new Set([...wanted.keys(), ...this.#copied, ...mirrored])];
    if (names.length === 0) return [];
    const present = byGroup(await at("target", (await target.backupCalls()).shareConfigs()));
    const isSame = (group: string): boolean => isDeepStrictEqual(wanted.get(group), present.get(group));
    this.#copied = new Set(names.filter((group) => present.has(group) && (this.#copied.has(group) || isSame(group))));
    if (names.every(isSame)) return [];
    const queues = await at("source", source.queues());
    const reading = new Set(queues.map(({ group }) => group));
    const needed = new Set(queues.flatMap(({ topic, group }) => (choice.hasTopic(topic) ? group : [])));
    return names
      .filter((group) => !isSame(group) && (needed.has(group) || !reading.has(group)))
      .map((group) => ({
        group,
        configs: wanted.get(group) ?? [],
        replace: present.has(group),
        isNeeded: needed.has(group),
      }));
  }

  async #write({ isNeeded, ...change }: Change): Promise<void> {
    const { target, findings } = this.#context;
    const tell = (why: string): void =>
      findings.notice(SUBJECT + change.group, `its configurations are not copied: ${why}`);
    try {
      const obstacle = await this.#obstacle(change);
      if (obstacle !== undefined) return tell(obstacle);
      await at("target", (await target.backupCalls()).restoreShareConfigs(change));
      this.#copied.add(change.group);
    } catch (thrown) {
      // A group that reads no chosen topic must not fail their copy.
      if (isNeeded || !(thrown instanceof QuireError && thrown.retry === "never")) throw thrown;
      tell(thrown.message);
    }
  }

  async #obstacle({ group, replace }: Pick<Change, "group" | "replace">): Promise<string | undefined> {
    const { target, choice, followsSettings } = this.#context;
    // With a prefix, the name may also serve the target's own topics, or those of another source.
    if (replace && (!followsSettings || (choice.prefix !== "" && !this.#copied.has(group))))
      return "the target keeps its own";
    return (await at("target", target.queues({ group }))).some(({ workers }) => workers.length > 0)
      ? "it has members in the target"
      : undefined;
  }
}

interface Change extends ShareGroupConfigs {
  readonly replace: boolean;
  /** Whether the group reads a chosen topic. */
  readonly isNeeded: boolean;
}
