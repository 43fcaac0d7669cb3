export interface Machine<Broker> {
  readonly name: string;
  readonly brokers: readonly Broker[];
}

/** Groups the brokers that a cluster describes, and keeps their order. A broker without a machine has its own. */
export function byMachine<Broker extends { readonly nodeId: number; readonly machine?: string | undefined }>(
  brokers: readonly Broker[],
): Machine<Broker>[] {
  const machines = Map.groupBy(brokers, ({ machine, nodeId }) => machine ?? `broker-${nodeId}`);
  return [...machines].map(([name, own]) => ({ name, brokers: own }));
}

/** Returns a text such as `3 of 4 brokers up, 1 drained`. */
export function machineState(brokers: readonly { readonly alive: boolean; readonly state: string }[]): string {
  const up = brokers.filter(({ alive }) => alive).length;
  const states = ["drained", "leaving"].flatMap((wanted) => {
    const count = brokers.filter(({ state }) => state === wanted).length;
    return count === 0 ? [] : `${count === brokers.length ? "" : `${count} `}${wanted}`;
  });
  return [`${up} of ${brokers.length} ${brokers.length === 1 ? "broker" : "brokers"} up`, ...states].join(", ");
}
