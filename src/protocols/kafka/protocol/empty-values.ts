/** The id that stands for "no id". */
export const ZERO_UUID = "00000000-0000-0000-0000-000000000000";

export const NO_BYTES: Buffer = Buffer.alloc(0);
