import { FairQueue } from "./fair-queue.ts";

/**
 * The queue for all uses of PBKDF2, by source address. Node's thread pool belongs to the process and has four threads,
 * of which two stay free for the disk.
 */
export const keyDerivations = new FairQueue({ runningMax: 2, waitingMax: 1_000, waitingPerSourceMax: 200 });
