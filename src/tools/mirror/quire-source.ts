import { QuireError } from "../../base/errors.ts";
import { settingsForCopy } from "../../base/queues/copy-settings.ts";
import type { Quire } from "../../client/index.ts";
import { leftOutOfMirror } from "../state-kinds/left-out.ts";
import type { WithStateKinds } from "../state-kinds/state-kind.ts";
import { FinishedJobsReader } from "./finished-jobs.ts";
import { sideError } from "./mirror-context.ts";
import type { MirrorSource } from "./mirror-source.ts";

/** Returns a Quire cluster as the source of a mirror. */
export function quireSource({
  source,
  target,
  stateKinds,
}: Record<"source" | "target", Quire> & WithStateKinds): MirrorSource {
  const copier = source.copier();
  const jobs = new FinishedJobsReader(source);
  let searches = 0;
  return {
    clusterId: source.clusterId,
    async topics(isChosen) {
      const chosen = (await source.topics()).filter(({ name }) => isChosen(name));
      const notices = await Promise.all(stateKinds.map(({ mirror }) => mirror.topicNotices?.(source)));
      return chosen.map((topic) => ({
        ...topic,
        settings: settingsForCopy(topic),
        notices: notices.flatMap((noticeOf) => noticeOf?.(topic) ?? []),
      }));
    },
    read: (at, offset, options) => copier.read(at, offset, options),
    endOffsets: (topic) => source.topic(topic).offsets("latest"),
    queues: (topic) => source.queues(topic === undefined ? {} : { topic }),
    async hasHiddenJobs({ topic, topicId = "", partition }) {
      const { partitions } = await (await source.backupCalls()).capture([{ topic, topicId, partition }]);
      return partitions.some(({ hasHiddenJobs }) => hasHiddenJobs);
    },
    async carried({ topic, topicId = "", partition }, { from, to }) {
      const range = { offset: from, endOffset: to, carried: true };
      const { batches, nextOffset } = await (await source.backupCalls()).export({ topic, topicId, partition }, range);
      return { batches: batches.map(({ batch }) => batch), nextOffset };
    },
    finishedJobs: (at, from, options) => jobs.read(at, from, options),
    details: {
      async exist(places) {
        const { partitions } = await (await source.backupCalls()).capture(
          places.map((place) => ({ topicId: "", ...place })),
        );
        return partitions.map(({ hasJobDetails }) => hasJobDetails === true);
      },
      async *export(place, request) {
        try {
          yield* (await source.backupCalls()).exportDetails({ topicId: "", ...place }, request);
        } catch (thrown) {
          throw thrown instanceof QuireError ? sideError("source", thrown) : thrown;
        }
      },
    },
    groups: {
      list: async () => (await source.groups().list()).map(({ name }) => name),
      inSource: async (group) => (await source.groups().describe(group)).partitions,
      inTarget: (group, partitions) => target.copier().groupPositions(group, partitions),
      async setInTarget(group, positions) {
        const outcomes = await target.copier().setGroupPositions(group, positions);
        checkPositions(outcomes.flatMap(({ error }) => error ?? []));
      },
    },
    kafkaGroups: {
      list: async () => (await (await source.backupCalls()).kafkaGroups()).map(({ name }) => name),
      inSource: async (group) => (await source.backupCalls()).describeKafkaOffsets(group),
      async inTarget(group, partitions) {
        const topics = new Set(partitions.map(({ topic }) => topic));
        return await (await target.backupCalls()).kafkaOffsets(group, (topic) => topics.has(topic));
      },
      setInTarget: async (group, positions) =>
        checkPositions(await (await target.backupCalls()).setKafkaOffsets(group, positions)),
    },
    shareConfigs: async () => (await source.backupCalls()).shareConfigs(),
    kafkaConfigs: async (topic) => (await source.backupCalls()).kafkaConfigs(topic),
    leftOut: (choice) => leftOutOfMirror({ source, target, stateKinds }, choice, { isFirst: searches++ === 0 }),
  };
}

/** If the retention of the target has passed a position, its records are gone there anyway. */
function checkPositions(errors: readonly QuireError[]): void {
  const failed = errors.find(({ reason }) => reason !== "OFFSET_OUT_OF_RANGE");
  if (failed !== undefined) throw failed;
}
