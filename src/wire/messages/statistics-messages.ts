/** The enums of quire/v1/statistics.proto. */

export const ProblemSeverityCode = { unspecified: 0, critical: 1, warning: 2 } as const;
export const TopicOrderCode = { unspecified: 0, name: 1, traffic: 2, size: 3, health: 4 } as const;
export const GroupOrderCode = { unspecified: 0, name: 1, lagTime: 2, lagRecords: 3 } as const;
export const QueueOrderCode = { unspecified: 0, name: 1, oldestWaiting: 2, waiting: 3, dead: 4 } as const;
