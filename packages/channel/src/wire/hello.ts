import { assert, utf8Decode, utf8Encode } from '@themisdb/base';
import type { PeerIdentity } from '../contract.ts';
import { operationKinds, type OfferedOperation } from '../operations.ts';
import { readU16, readU32, writeU16, writeU32 } from './decoder.ts';
import { FrameFault } from './faults.ts';

/**
 * The maximum length of a hello. It is fixed, because the configured limits apply only after the
 * handshake.
 */
export const helloBytesMax = 65_536;

/** "ThemisDB" */
const magic = Uint8Array.of(0x54, 0x68, 0x65, 0x6d, 0x69, 0x73, 0x44, 0x42);

const clusterUuidTag = 1;

export interface Hello {
  readonly versionMin: number;
  readonly versionMax: number;
  readonly identity: PeerIdentity;
  readonly frameBytesMax: number;
  readonly messageBytesMax: number;
  readonly windowBytes: number;
  readonly callsMax: number;
  readonly operations: readonly OfferedOperation[];
}

/** The layout is the same in all protocol versions; later additions go into extensions at the end. */
export function encodeHello(hello: Hello): Uint8Array {
  const { identity } = hello;
  assert(Number.isSafeInteger(identity.nodeId) && identity.nodeId >= 0, 'node id');
  const writer = new HelloWriter();
  writer.bytes(magic);
  writer.u16(hello.versionMin);
  writer.u16(hello.versionMax);
  writer.u32(Math.floor(identity.nodeId / 2 ** 32));
  writer.u32(identity.nodeId >>> 0);
  writer.u32(hello.frameBytesMax);
  writer.u32(hello.messageBytesMax);
  writer.u32(hello.windowBytes);
  writer.u32(hello.callsMax);
  writer.text(identity.clusterId);
  writer.text(identity.role);
  writer.u16(hello.operations.length);
  for (const { kind, name } of hello.operations) {
    writer.u8(operationKinds.indexOf(kind));
    writer.text(name);
  }
  if (identity.clusterUuid !== undefined) writer.extension(clusterUuidTag, identity.clusterUuid);
  return writer.done();
}

/** Throws `FrameFault` if the body is not a valid hello, or if there is no protocol version in common. */
export function decodeHello(body: Uint8Array, own: Hello): Hello {
  const reader = new HelloReader(body);
  for (const byte of magic) {
    if (reader.u8() !== byte) throw new FrameFault('bad-frame', 'not a ThemisDB hello');
  }
  const [versionMin, versionMax] = [reader.u16(), reader.u16()];
  mustShareVersion(versionMin, versionMax, own);
  const nodeId = reader.u32() * 2 ** 32 + reader.u32();
  if (!Number.isSafeInteger(nodeId)) throw new FrameFault('bad-frame', 'node id above 2^53');
  const [frameBytesMax, messageBytesMax] = [reader.u32(), reader.u32()];
  const [windowBytes, callsMax] = [reader.u32(), reader.u32()];
  mustBeSound(frameBytesMax, messageBytesMax, windowBytes);
  const names = { clusterId: reader.text(), role: reader.text() };
  const operations = Array.from({ length: reader.u16() }, () => {
    const kind = operationKinds[reader.u8()];
    if (kind === undefined) throw new FrameFault('bad-frame', 'unknown kind of operation');
    return { kind, name: reader.text() };
  });
  const clusterUuid = reader.extensions();
  const identity = { nodeId, ...names, ...(clusterUuid !== undefined && { clusterUuid }) };
  const sizes = { frameBytesMax, messageBytesMax, windowBytes, callsMax };
  return { versionMin, versionMax, identity, ...sizes, operations };
}

function mustShareVersion(theirMin: number, theirMax: number, own: Hello): void {
  const { versionMin: min, versionMax: max } = own;
  if (theirMin <= max && theirMax >= min) return;
  const message = `cluster versions ${theirMin} to ${theirMax} there, ${min} to ${max} here: these releases cannot run side by side; stop all nodes of the older one, and start them with the newer one`;
  throw new FrameFault('version', message);
}

function mustBeSound(frameBytes: number, messageBytes: number, windowBytes: number): void {
  if (frameBytes >= 1024 && messageBytes >= frameBytes && windowBytes > 0) return;
  throw new FrameFault('bad-frame', 'the limits in the hello are too small');
}

class HelloWriter {
  #out = new Uint8Array(helloBytesMax);
  #at = 0;

  u8(value: number): void {
    this.#out[this.#at++] = value;
  }

  u16(value: number): void {
    writeU16(this.#out, this.#at, value);
    this.#at += 2;
  }

  u32(value: number): void {
    writeU32(this.#out, this.#at, value);
    this.#at += 4;
  }

  bytes(value: Uint8Array): void {
    this.#out.set(value, this.#at);
    this.#at += value.length;
  }

  text(value: string): void {
    const encoded = utf8Encode(value);
    assert(encoded.length < 256, () => `a text of ${encoded.length} bytes in the hello`);
    this.u8(encoded.length);
    this.bytes(encoded);
  }

  extension(tag: number, value: string): void {
    const encoded = utf8Encode(value);
    this.u16(tag);
    this.u32(encoded.length);
    this.bytes(encoded);
  }

  done(): Uint8Array {
    return this.#out.slice(0, this.#at);
  }
}

class HelloReader {
  readonly #body: Uint8Array;
  #at = 0;

  constructor(body: Uint8Array) {
    this.#body = body;
  }

  u8(): number {
    return this.#body[this.#take(1)]!;
  }

  u16(): number {
    return readU16(this.#body, this.#take(2));
  }

  u32(): number {
    return readU32(this.#body, this.#take(4));
  }

  text(length: number = this.u8()): string {
    const at = this.#take(length);
    try {
      return utf8Decode(this.#body.subarray(at, at + length));
    } catch (error) {
      if (error instanceof TypeError) throw new FrameFault('bad-frame', 'a text is not UTF-8');
      throw error;
    }
  }

  /**
   * Reads the extensions (`u16 tag, u32 length, bytes`), and returns the cluster's identity if it is among them.
   * Those with tags from 0x8000 on are mandatory, and this version knows none.
   */
  extensions(): string | undefined {
    let clusterUuid: string | undefined;
    while (this.#at < this.#body.length) {
      const tag = this.u16();
      if (tag >= 0x8000) throw new FrameFault('version', `unknown extension ${tag} of the hello`);
      if (tag === clusterUuidTag) clusterUuid = this.text(this.u32());
      else this.#take(this.u32());
    }
    return clusterUuid;
  }

  #take(length: number): number {
    const at = this.#at;
    if (this.#body.length - at < length)
      throw new FrameFault('bad-frame', 'the hello is truncated');
    this.#at += length;
    return at;
  }
}
