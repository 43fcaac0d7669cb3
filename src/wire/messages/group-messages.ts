/** The enums of quire/v1/group.proto. */

export const AssignmentStrategyCode = { unspecified: 0, range: 1, uniform: 2, sticky: 3 } as const;
export const GroupStateCode = { unspecified: 0, empty: 1, stable: 2, reconciling: 3 } as const;
