/**
 * The frame: `[u32 length][u8 type][u8 flags][u32 call id][body]`, big-endian; `length` counts
 * everything after itself. docs/internals/frames.md specifies every body. Type numbers are never
 * reused.
 */
export const frameTypes = {
  hello: 0x01,
  goodbye: 0x02,
  ping: 0x03,
  pong: 0x04,
  /** Carries the next part of a long message, after a frame with the flag `more`. */
  continuation: 0x05,
  /** u16 operation, body. Call id 0. */
  message: 0x10,
  /** u16 operation, u32 deadline, body. */
  request: 0x11,
  requestChunk: 0x12,
  cancel: 0x13,
  /** u32: how many more bytes of the response the serving side may send. */
  responseCredit: 0x14,
  response: 0x20,
  responseChunk: 0x21,
  error: 0x22,
  /** u32: how many more bytes of the request the caller may send. */
  requestCredit: 0x23,
} as const;

export const frameFlags = {
  /** The last frame of this call in this direction. */
  end: 0x01,
  /** The body continues in `continuation` frames, up to the first one without this flag. */
  more: 0x02,
  /**
   * Reserved for authenticated frames: the last bytes of the frame are a MAC. Refused by this
   * version.
   */
  mac: 0x80,
} as const;

/** The size of the type, flags and call id fields, which is the smallest valid frame `length`. */
export const headBytes = 6;
export const lengthBytes = 4;
/** The maximum size of the fixed fields at the start of a body: an operation number and a deadline. */
export const fixedBytesMax = 6;

/** Returns the size of the fixed fields at the start of the body, for a frame type. */
export function fixedBytesOf(type: number): number {
  switch (type) {
    case frameTypes.message:
      return 2;
    case frameTypes.request:
      return 6;
    case frameTypes.responseCredit:
    case frameTypes.requestCredit:
      return 4;
    default:
      return 0;
  }
}

/** Whether the frame goes from the caller to the serving side. */
export function isFromCaller(type: number): boolean {
  return type >= frameTypes.request && type <= frameTypes.responseCredit;
}
