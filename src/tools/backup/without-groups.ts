import type { TopicPoint } from "./restore-point.ts";

export const withoutGroups = (topic: TopicPoint): TopicPoint => ({
  ...topic,
  queues: [],
  amqpQueues: [],
  schedules: [],
  partitions: topic.partitions.map((partition) => ({
    ...partition,
    groups: [],
    kafkaGroups: [],
    details: [],
    halfMessages: [],
  })),
});
