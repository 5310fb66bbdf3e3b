import { crc32, deflateRawSync } from 'node:zlib';

const deflate = 8;
const versionNeeded = 20;
const utf8Names = 0x800;
/** 1980-01-01 in the MS-DOS format, the earliest date that an entry can have. */
const dosDate = 0x21;

/** Returns a ZIP archive (PKWARE's APPNOTE, without ZIP64) of up to 65,535 text files, by path. */
export function zipOf(files: ReadonlyMap<string, string>): Buffer {
  const entries: Buffer[] = [];
  const directory: Buffer[] = [];
  let offset = 0;
  for (const [path, text] of files) {
    const name = Buffer.from(path);
    const data = Buffer.from(text);
    const packed = deflateRawSync(data);
    const facts = Buffer.concat([
      u16(versionNeeded, utf8Names, deflate, 0, dosDate),
      u32(crc32(data), packed.length, data.length),
      u16(name.length, 0),
    ]);
    const entry = Buffer.concat([u32(0x04034b50), facts, name, packed]);
    entries.push(entry);
    directory.push(u32(0x02014b50), u16(versionNeeded), facts, u16(0, 0, 0), u32(0, offset), name);
    offset += entry.length;
  }
  const listing = Buffer.concat(directory);
  const end = [
    u32(0x06054b50),
    u16(0, 0, files.size, files.size),
    u32(listing.length, offset),
    u16(0),
  ];
  return Buffer.concat([...entries, listing, ...end]);
}

function u16(...values: readonly number[]): Buffer {
  const out = Buffer.alloc(2 * values.length);
  values.forEach((value, i) => out.writeUInt16LE(value, 2 * i));
  return out;
}

function u32(...values: readonly number[]): Buffer {
  const out = Buffer.alloc(4 * values.length);
  values.forEach((value, i) => out.writeUInt32LE(value, 4 * i));
  return out;
}
