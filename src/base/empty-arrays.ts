/**
 * Shared by all tables that have no row yet. An empty typed array takes about 200 bytes, and a broker may have ten
 * thousand queues with a dozen tables each.
 */
export const NO_FLOAT64S = new Float64Array(0);
export const NO_INT32S = new Int32Array(0);
export const NO_UINT8S = new Uint8Array(0);
export const NO_UINT16S = new Uint16Array(0);
