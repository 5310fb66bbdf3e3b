import { expect, test } from 'vitest';
import { verifyParquet } from './parquet-checks.ts';
import { readThrift } from './thrift.ts';

/** Verifies a file with one row group of six rows, whose only page has three bytes and the checksum of `abc`. */
function verify(countedRows: number, content: string): Promise<void> {
  const header = Buffer.from('3506158487a2d20600', 'hex');
  const bytes = Buffer.concat([Buffer.from('PAR1'), header, Buffer.from(content)]);
  const footer = Buffer.from('3600191c191c3c761826080000260c0000', 'hex').fill(
    2 * countedRows,
    1,
    2,
  );
  return verifyParquet(readThrift(footer).fields, (start, end) =>
    Promise.resolve(bytes.subarray(start, end)),
  );
}

test('a wrong number of rows and a wrong checksum are refused', async () => {
  await verify(6, 'abc');
  await expect(verify(0, 'abc')).rejects.toThrow('counts 0 rows, but it has 6');
  await expect(verify(6, 'abd')).rejects.toThrow('the page at byte 4 fails its checksum');
});

test('nested lists that claim millions of elements are refused without allocating them', () => {
  const lists = Buffer.from(`19${'f98080800f'.repeat(30)}`, 'hex');
  expect(() => readThrift(lists)).toThrow('its metadata is invalid');
  expect(() => readThrift(Buffer.concat([lists, Buffer.of(0x1b)], 2 ** 25))).toThrow(
    'its metadata is invalid',
  );
});
