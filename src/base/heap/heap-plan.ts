/** Decides the sizes of a broker's heap from the memory that the broker has. */
import { MIB } from "../limits.ts";

/** A broker with less memory is sized as if it had this much, because a smaller heap would only make it crash. */
const MEMORY_MIB_MIN = 256;
/** Outside the heap: buffers, the database, compiled code, threads, and the caches at their default sizes. */
const OUTSIDE_HEAP_SHARE = 1 / 4;
/**
 * New objects use three semi-spaces. The objects of a request that waits for a disk and a quorum should die there, also
 * during a fan-out to thousands of partitions. V8 begins with a small one, and shrinks it again in an idle broker.
 */
const SEMI_SPACE_SHARE = 1 / 64;
const SEMI_SPACE_MIB_MAX = 32;
/** A broker starts within this size, so V8 does not collect the whole heap during the start. */
const OLD_SPACE_INITIAL_MIB = 96;
/**
 * The room for garbage between two collections of the whole heap. Up to 32 MiB of dead buffers count too, so with less
 * than the minimum, V8 collects many times a second. V8's own rule lets a large heap grow to four times its size.
 */
const ROOM_MIB_MIN = 64;
const ROOM_MIB_MAX = 256;
const GROWTH_PERCENT_MIN = 30;
const GROWTH_PERCENT_MAX = 200;
/**
 * Node starts this many threads for V8, whatever the cores. While they mark a large heap, more threads than cores
 * starve the event loop, and with it the heartbeats.
 */
export const V8_THREADS_MAX = 4;

export interface MemoryFacts {
  readonly machineBytes: number;
  /** The limit of the control group, in a container or a systemd unit. Without a limit, it is 0 or huge. */
  readonly limitBytes: number;
  readonly cores: number;
  /** The number of brokers that share this memory and these cores. */
  readonly brokers: number;
  /** The setting `memoryBytes`, which replaces the equal share. 0: not set. */
  readonly settingBytes?: number;
  /** The memory that the settings give to caches and to batches in flight. */
  readonly cacheBytes?: number;
}

export interface HeapPlan {
  /** The memory of one broker. */
  readonly memoryMib: number;
  readonly semiSpaceMibMax: number;
  readonly oldSpaceInitialMib: number;
  readonly oldSpaceMibMax: number;
  /** The threads that collect and compile beside the event loop. */
  readonly v8Threads: number;
}

export function heapPlan(facts: MemoryFacts): HeapPlan {
  const { machineBytes, limitBytes, cores, brokers, settingBytes = 0, cacheBytes = 0 } = facts;
  const availableBytes = limitBytes > 0 ? Math.min(machineBytes, limitBytes) : machineBytes;
  const ownBytes = settingBytes > 0 ? Math.min(settingBytes, availableBytes) : availableBytes / brokers;
  const memoryMib = Math.max(MEMORY_MIB_MIN, Math.floor(ownBytes / MIB));
  // V8 rounds the size of a semi-space up to a power of two.
  const semiSpaceMibMax = Math.min(SEMI_SPACE_MIB_MAX, 2 ** Math.round(Math.log2(memoryMib * SEMI_SPACE_SHARE)));
  const restMib = memoryMib * (1 - OUTSIDE_HEAP_SHARE) - 3 * semiSpaceMibMax - cacheBytes / MIB;
  // Caches may never fill, while a heap at its limit ends the process. The heap therefore keeps half of the memory.
  const oldSpaceMibMax = Math.floor(Math.max(memoryMib / 2, restMib));
  const v8Threads = Math.max(1, Math.min(V8_THREADS_MAX, Math.floor(cores / brokers) - 1));
  return { memoryMib, semiSpaceMibMax, oldSpaceInitialMib: OLD_SPACE_INITIAL_MIB, oldSpaceMibMax, v8Threads };
}

/**
 * Returns by how many percent the old objects may grow until the next collection of the whole heap. The room follows
 * the live objects, so a small broker stays small on a large machine.
 */
export function growthPercent({ liveMib, oldSpaceMibMax }: { liveMib: number; oldSpaceMibMax: number }): number {
  const roomMib = Math.max(ROOM_MIB_MIN, Math.min(ROOM_MIB_MAX, oldSpaceMibMax / 4));
  return Math.round(Math.max(GROWTH_PERCENT_MIN, Math.min(GROWTH_PERCENT_MAX, (100 * roomMib) / liveMib)));
}
