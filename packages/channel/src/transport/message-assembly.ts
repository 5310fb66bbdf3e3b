import { FrameFault } from '../wire/faults.ts';
import { fixedBytesMax, frameFlags } from '../wire/frame.ts';

// Every part but the last has at least this length, which limits the number of parts.
const partBytesMin = 1_000;

/** Reassembles the body of a long message. Only one is in progress per direction at any time. */
export class MessageAssembly {
  readonly #messageBytesMax: number;
  #parts: Uint8Array[] = [];
  #bytes = 0;
  #type = 0;
  #flags = 0;
  #callId = 0;

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax + fixedBytesMax;
  }

  get isInFlight(): boolean {
    return this.#parts.length > 0;
  }

  begin(type: number, flags: number, callId: number, body: Uint8Array): void {
    if (this.isInFlight)
      throw new FrameFault('out-of-place', 'a second long message before the end of the first');
    this.#type = type;
    this.#flags = flags & ~frameFlags.more;
    this.#callId = callId;
    this.#bytes = 0;
    this.#add(flags, body);
  }

  /** Adds the next part. Returns true if it was the last one. */
  addPart(flags: number, callId: number, body: Uint8Array): boolean {
    if (!this.isInFlight) throw new FrameFault('out-of-place', 'a continuation without a message');
    if (callId !== this.#callId || (flags & ~frameFlags.more) !== 0 || body.length === 0) {
      throw new FrameFault(
        'out-of-place',
        'a continuation that does not belong to the message in progress',
      );
    }
    this.#add(flags, body);
    return (flags & frameFlags.more) === 0;
  }

  take(): { type: number; flags: number; callId: number; body: Uint8Array } {
    const body = new Uint8Array(this.#bytes);
    let at = 0;
    for (const part of this.#parts) {
      body.set(part, at);
      at += part.length;
    }
    this.#parts = [];
    return { type: this.#type, flags: this.#flags, callId: this.#callId, body };
  }

  #add(flags: number, body: Uint8Array): void {
    if ((flags & frameFlags.more) !== 0 && body.length < partBytesMin) {
      throw new FrameFault('bad-frame', `a part of only ${body.length} bytes in a long message`);
    }
    this.#bytes += body.length;
    if (this.#bytes > this.#messageBytesMax) {
      const message = `a message of more than ${this.#messageBytesMax} bytes`;
      throw new FrameFault('too-large', message);
    }
    this.#parts.push(body);
  }
}
