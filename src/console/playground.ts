/** The brokers of `quire dev`, which its console can kill, pause and start. */

export type PlaygroundAction = "kill" | "pause" | "resume" | "start";

export interface PlaygroundBroker {
  readonly nodeId: number;
  /** The address for clients (`host:port`). */
  readonly address: string;
  readonly state: "running" | "paused" | "stopped";
}

/** The actions that a broker in each state permits. */
export const PLAYGROUND_ACTIONS: Readonly<Record<PlaygroundBroker["state"], readonly PlaygroundAction[]>> = {
  running: ["kill", "pause"],
  paused: ["resume", "kill"],
  stopped: ["start"],
};

export interface Playground {
  brokers(): readonly PlaygroundBroker[];
  /**
   * Resolves when the broker has reached the new state.
   *
   * @throws QuireError INVALID_FIELD if the broker's state does not permit the action
   */
  change(nodeId: number, action: PlaygroundAction): Promise<void>;
}
