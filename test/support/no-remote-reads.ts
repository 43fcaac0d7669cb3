import type { RemoteReads } from "../../src/server/routing/streams/follow/partition-read.ts";

/** For a broker that has no streams to other brokers. Its reads never start. */
export const noRemoteReads: RemoteReads = { open: () => ({ grant() {}, close() {} }) };
