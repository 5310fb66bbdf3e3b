// RocksDB's manifest is a log of version edits, which add and delete table files. An edit that adds a file quotes its first and
// its last key. See `db/log_format.h` and `db/version_edit.cc` in RocksDB 10.5.
import { crc32c } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

const blockBytes = 32_768;
/** A fragment of an edit begins with a checksum of 4 bytes, a length of 2 and a type. */
const header = { lengthAt: 4, typeAt: 6, bytes: 7 } as const;
const fragmentType = { full: 1, last: 4 } as const;
const checksumMask = 0xa282ead8;
/** The sequence number and the type at the end of an internal key. */
const keyTrailerBytes = 8;

const tag = { comparator: 1, deletedFile: 6, newFile: 103, columnFamilyName: 201 } as const;
/** The numbers of logs, files, sequences and column families. */
const tagsOfNumbers: ReadonlySet<number> = new Set([2, 3, 4, 9, 10, 200, 203]);
/** Tags with this bit are followed by a length, so that older versions can skip them. */
const skippableBit = 1 << 13;
const lastFieldOfFile = 1;

interface Edit {
  /** Views of the manifest, with their headers. */
  readonly fragments: readonly Buffer[];
  /** A copy of their contents. */
  readonly content: Buffer;
}

export interface RedactedManifest {
  /** The beginning of the manifest, up to the last edit that has changed. It is empty if none has. */
  readonly bytes: Buffer;
  /** The numbers of the files that the manifest has added and deleted. */
  readonly deletedFiles: ReadonlySet<number>;
}

/**
 * Replaces the keys of deleted files by zeros, in place. RocksDB never compares those keys, because it checks only the files
 * that remain after the last edit.
 *
 * @throws DATA_CORRUPT, FORMAT_UNKNOWN
 */
export async function redactManifest(
  manifest: Buffer,
  pause: () => Promise<void>,
): Promise<RedactedManifest> {
  const added: { readonly edit: Edit; readonly number: number; readonly keys: Buffer[] }[] = [];
  const live = new Set<number>();
  let count = 0;
  for (const edit of editsIn(manifest)) {
    // An edit that moves a file to another level deletes it first.
    for (const { number, keys } of fileChangesIn(edit.content))
      if (keys === undefined) live.delete(number);
      else {
        live.add(number);
        added.push({ edit, number, keys });
      }
    if (++count % 1000 === 0) await pause();
  }
  const deleted = added.filter(({ number }) => !live.has(number));
  const changed = new Set<Edit>();
  for (const { edit, keys } of deleted)
    for (const key of keys.filter((each) => each.some(Boolean))) {
      key.fill(0);
      changed.add(edit);
    }
  let end = 0;
  for (const edit of changed) {
    end = writeBack(edit) - manifest.byteOffset;
    if (++count % 1000 === 0) await pause();
  }
  return {
    bytes: manifest.subarray(0, end),
    deletedFiles: new Set(deleted.map(({ number }) => number)),
  };
}

/** An incomplete edit at the end is left out, because RocksDB is still writing it. */
function* editsIn(manifest: Buffer): Iterable<Edit> {
  let fragments: Buffer[] = [];
  for (let at = 0; ;) {
    const left = blockBytes - (at % blockBytes);
    if (left < header.bytes) at += left;
    if (at + header.bytes > manifest.length) return;
    const end = at + header.bytes + manifest.readUInt16LE(at + header.lengthAt);
    if (end > manifest.length) return;
    const fragment = manifest.subarray(at, end);
    if (fragment.readUInt32LE() !== checksumOf(fragment))
      throw themisError('DATA_CORRUPT', {
        message: `the manifest of RocksDB has a wrong checksum at byte ${at}`,
      });
    at = end;
    fragments.push(fragment);
    const type = fragment[header.typeAt];
    if (type !== fragmentType.full && type !== fragmentType.last) continue;
    const content = Buffer.concat(fragments.map((each) => each.subarray(header.bytes)));
    yield { fragments, content };
    fragments = [];
  }
}

/** Copies the content of an edit to its fragments. Returns the offset of their end in the underlying buffer. */
function writeBack({ fragments, content }: Edit): number {
  let [at, end] = [0, 0];
  for (const fragment of fragments) {
    at += content.copy(fragment, header.bytes, at);
    fragment.writeUInt32LE(checksumOf(fragment));
    end = fragment.byteOffset + fragment.length;
  }
  return end;
}

function checksumOf(fragment: Buffer): number {
  const crc = crc32c(fragment, header.typeAt);
  return (((crc >>> 15) | (crc << 17)) + checksumMask) >>> 0;
}

/** Yields the files that an edit deletes, and those that it adds with views of their keys. */
function* fileChangesIn(edit: Buffer): Iterable<{ number: number; keys?: Buffer[] }> {
  let at = 0;
  // Unlike `ByteReader`, it accepts all 64 bits, though it rounds them.
  const varint = (): number => {
    for (let value = 0, scale = 1; ; scale *= 0x80) {
      const byte = edit.readUInt8(at++);
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  };
  const sized = (): Buffer => {
    const length = varint();
    at += length;
    return edit.subarray(at - length, at);
  };
  const key = (): Buffer => sized().subarray(0, -keyTrailerBytes);
  while (at < edit.length) {
    const kind = varint();
    if (kind === tag.deletedFile) {
      const [_level, number] = [varint(), varint()];
      yield { number };
    } else if (kind === tag.newFile) {
      const [_level, number, _bytes] = [varint(), varint(), varint()];
      yield { number, keys: [key(), key()] };
      const [_firstSequence, _lastSequence] = [varint(), varint()];
      while (varint() !== lastFieldOfFile) sized();
    } else if (tagsOfNumbers.has(kind)) varint();
    else if (kind === tag.comparator || kind === tag.columnFamilyName || kind & skippableBit)
      sized();
    else
      throw themisError('FORMAT_UNKNOWN', {
        message: `the manifest of RocksDB has the unknown tag ${kind}`,
      });
  }
}
