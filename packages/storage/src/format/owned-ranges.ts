import { ByteReader, ByteWriter } from '@themisdb/base';
import { tokensEnd, type TokenRange } from '@themisdb/sharding';
import type { OwnedRanges } from '../contract/shard.ts';

/** `[count]`, then first and last token of each range as u64. */
export function encodeOwned(ranges: OwnedRanges): Uint8Array {
  const out = new ByteWriter(64);
  out.varint(ranges.length);
  for (const { start, end } of ranges) {
    out.u64(start);
    out.u64(end - 1n);
  }
  return out.slice();
}

export function decodeOwned(bytes: Uint8Array): OwnedRanges {
  return readOwned(new ByteReader(bytes));
}

export function readOwned(from: ByteReader): OwnedRanges {
  const token = (): bigint => (BigInt(from.u32()) << 32n) | BigInt(from.u32());
  return Array.from({ length: from.varint() }, () => ({ start: token(), end: token() + 1n }));
}

/** The stored record of the ring tokens that a shard owns. */
export interface Ownership {
  readonly owned: OwnedRanges;
  /** The range that was moved most recently. Followers use it to find out which keys changed. */
  readonly moved: TokenRange;
  /** Whether that range went to a shard that owned no data before; see `Transfer.addsOwner`. */
  readonly addsOwner?: boolean | undefined;
  /** Set if the range changed its owner in a split; see `Transfer`. */
  readonly split?: { readonly checksum: number } | undefined;
}

export function encodeOwnership({ owned, moved, ...kind }: Ownership): Uint8Array {
  const out = new ByteWriter(64);
  out.raw(encodeOwned([moved]));
  out.raw(encodeOwned(owned));
  writeTransferKind(out, kind);
  return out.slice();
}

export function decodeOwnership(bytes: Uint8Array): Ownership {
  const from = new ByteReader(bytes);
  const [moved] = readOwned(from);
  return { moved: moved!, owned: readOwned(from), ...readTransferKind(from) };
}

type TransferKind = Pick<Ownership, 'addsOwner' | 'split'>;

/** Writes a byte of flags (1: `addsOwner`, 2: `split`), followed by the checksum of a split. */
export function writeTransferKind(out: ByteWriter, { addsOwner, split }: TransferKind): void {
  out.u8((addsOwner === true ? 1 : 0) | (split === undefined ? 0 : 2));
  if (split !== undefined) out.u32(split.checksum);
}

export function readTransferKind(from: ByteReader): TransferKind {
  const flags = from.u8();
  const addsOwner = (flags & 1) !== 0;
  return (flags & 2) === 0 ? { addsOwner } : { addsOwner, split: { checksum: from.u32() } };
}

export function ownsStill(before: OwnedRanges, now: OwnedRanges): boolean {
  return encodeOwned(before).join() === encodeOwned(now).join();
}

export function withRange(ranges: OwnedRanges, added: TokenRange): OwnedRanges {
  const out: TokenRange[] = [];
  for (const range of [...ranges, added].sort((a, b) => (a.start < b.start ? -1 : 1))) {
    const last = out[out.length - 1];
    if (last?.end === range.start) out[out.length - 1] = { start: last.start, end: range.end };
    else out.push(range);
  }
  return out;
}

export function withoutRange(ranges: OwnedRanges, removed: TokenRange): OwnedRanges {
  return ranges.flatMap(({ start, end }) => {
    if (removed.end <= start || end <= removed.start) return [{ start, end }];
    return [
      { start, end: removed.start },
      { start: removed.end, end },
    ].filter((part) => part.start < part.end);
  });
}

export const wholeRing: OwnedRanges = [{ start: 0n, end: tokensEnd }];

export function isWholeRing(ranges: OwnedRanges): boolean {
  return ranges.length === 1 && ranges[0]!.start === 0n && ranges[0]!.end === tokensEnd;
}

export function hasToken(ranges: OwnedRanges, token: bigint): boolean {
  return ranges.some(({ start, end }) => start <= token && token < end);
}

/** Whether `owned` includes every token of `wanted`. */
export function coversRanges(owned: OwnedRanges, wanted: readonly TokenRange[]): boolean {
  return owned.reduce(withoutRange, wanted).length === 0;
}
