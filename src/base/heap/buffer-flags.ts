/** How V8 and Node treat the buffers of a bulk load. */

/**
 * The size of the pools from which Node cuts a broker's small buffers. One waiting message keeps its whole pool alive,
 * so Node's default of 64 KiB could take eight times the memory.
 */
export const BUFFER_POOL_BYTES = 8 * 1024;

/**
 * The arguments of Node that `docs/operate/performance.md` recommends for fast clients. Without them, V8 collects the
 * whole heap after each 64 MiB of new buffers. The second flag works only from the start, and gains nothing in a
 * broker.
 */
export const fastClientFlags: readonly string[] = [
  "--initial-old-space-size=96",
  "--external-memory-accounted-in-global-limit",
];
