// The checks that the decoder omits. The numbers are those of the fields in parquet.thrift.
import { crc32 } from 'node:zlib';
import { readThrift, type Struct } from './thrift.ts';

type BytesAt = (start: number, end: number) => Promise<Buffer>;

const file = { rows: 3, rowGroups: 4 };
const rowGroup = { columns: 1, rows: 3 };
const chunk = { metadata: 3 };
const column = { bytes: 7, dataAt: 9, dictionaryAt: 11 };
const page = { bytes: 3, checksum: 4 };

/** Throws unless the row groups have the rows that the footer counts, and each page that has a checksum passes it. */
export async function verifyParquet(footer: Struct, bytesAt: BytesAt): Promise<void> {
  const groups = footer.get(file.rowGroups) as Struct[];
  const counted = footer.get(file.rows) as number;
  const rows = groups.reduce((sum, group) => sum + (group.get(rowGroup.rows) as number), 0);
  if (rows !== counted) throw new Error(`its footer counts ${counted} rows, but it has ${rows}`);
  for (const each of groups.flatMap((group) => group.get(rowGroup.columns) as Struct[])) {
    const metadata = each.get(chunk.metadata) as Map<number, number>;
    const start = metadata.get(column.dictionaryAt) || metadata.get(column.dataAt)!;
    verifyPages(await bytesAt(start, start + metadata.get(column.bytes)!), start);
  }
}

function verifyPages(bytes: Buffer, offset: number): void {
  for (let at = 0; at < bytes.length;) {
    const { fields, length } = readThrift(bytes.subarray(at));
    const checksum = fields.get(page.checksum);
    const end = at + length + Math.max(0, fields.get(page.bytes) as number);
    if (checksum !== undefined && checksum !== (crc32(bytes.subarray(at + length, end)) | 0))
      throw new Error(`the page at byte ${offset + at} fails its checksum`);
    at = end;
  }
}
