/** A frame is its type (1 byte), its channel (2), the size of its payload (4), the payload, and an end marker (1). */
export const FrameType = { method: 1, header: 2, body: 3, heartbeat: 8 } as const;

export const FRAME_HEAD_BYTES = 7;
export const FRAME_OVERHEAD_BYTES = FRAME_HEAD_BYTES + 1;
export const FRAME_END = 0xce;

/** The first bytes of a client. */
export const PROTOCOL_HEADER = Buffer.from("AMQP\x00\x00\x09\x01", "latin1");

/** The payload is `bytes` from `start` to `end`. */
export interface Frame {
  readonly type: number;
  readonly channel: number;
  readonly bytes: Buffer;
  readonly start: number;
  readonly end: number;
}
