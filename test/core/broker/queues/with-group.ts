import { defaultQueueSettings, type QueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import { Queues } from "../../../../src/core/cluster/metadata/queues.ts";
import { AT } from "../fixture.ts";

/** Returns metadata with one queue group of the fixture's topic. */
export function withGroup(id: number, settings: Partial<QueueSettings> = {}): Queues {
  const queues = new Queues();
  const group = {
    id,
    topic: AT.topic,
    name: "workers",
    latestPartitions: 0,
    settings: { ...defaultQueueSettings(AT.topic, "workers"), ...settings },
  };
  queues.restore({ queues: { nextId: id + 1, version: id, groups: [group], schedules: [] } });
  return queues;
}
