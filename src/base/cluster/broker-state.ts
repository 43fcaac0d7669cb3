/** The states of a broker, in the order of their numbers in `BrokerState` (replica.proto), from 1. */
const BROKER_STATES = ["active", "drained", "leaving", "removed"] as const;

export type BrokerStateName = (typeof BROKER_STATES)[number];

export const brokerStateNumber = (state: BrokerStateName): number => BROKER_STATES.indexOf(state) + 1;

/** Returns undefined for 0, and for a state of a newer release. */
export const brokerStateOfNumber = (number: number): BrokerStateName | undefined => BROKER_STATES[number - 1];
