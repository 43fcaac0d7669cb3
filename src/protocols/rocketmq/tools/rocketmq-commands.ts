/**
 * The commands of RocketMQ. Every run of `quire` loads this table, so it imports its commands only when they are
 * needed.
 */
import { type Commands, lazyGroup } from "../../../cli/command-line/command-table.ts";

const commands: Commands = {
  list: async () => (await import("./half-message-list.ts")).halfMessageListCommand,
  commit: async () => (await import("./half-message-decide.ts")).halfMessageCommitCommand,
  discard: async () => (await import("./half-message-decide.ts")).halfMessageDiscardCommand,
};

export const rocketmqCommands: Commands = {
  "half-message": lazyGroup("half-message", "Show and decide RocketMQ's half messages", commands),
};
