import { hash } from 'node:crypto';
import { messagesOf, type RemoteConnection } from '@themisdb/server';

/** Counts the rows of a query, and sums the hashes of their text, so that their order does not matter. */
export async function checksumOf(connection: RemoteConnection, query: string): Promise<string> {
  let [rows, sum] = [0, 0n];
  for await (const data of connection.stream(`COPY (${query}) TO STDOUT`))
    for (const row of messagesOf(data)) {
      sum += hash('sha256', row, 'buffer').readBigUInt64BE();
      rows++;
    }
  return `${rows.toLocaleString('en-US')} ${rows === 1 ? 'row' : 'rows'}, checksum ${BigInt.asUintN(64, sum).toString(16).padStart(16, '0')}`;
}
