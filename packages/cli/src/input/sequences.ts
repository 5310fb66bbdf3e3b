import { isThemisError } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import type { CollectionBody } from '@themisdb/protocol';

const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;

/** Moves the sequences of a table's serial and identity columns past its rows, so that the next INSERT succeeds. Returns notes. */
export async function advanceSequences(
  client: ThemisClient,
  { sql, columns = [] }: CollectionBody,
): Promise<string[]> {
  const mayHaveSequence = columns.some(
    (column) => column.sql?.identity !== undefined || column.sql?.expression?.includes('nextval'),
  );
  if (sql === undefined || !mayHaveSequence) return [];
  const table = `${quoted(sql.schema)}.${quoted(sql.name)}`;
  const notes: string[] = [];
  try {
    const { rows } = await client.sql<{ name: string; sequence: string }>(
      `SELECT attname AS name, seqrelid::regclass::text AS sequence FROM pg_attribute, pg_sequence
        WHERE attrelid = $1::text::regclass AND attnum > 0 AND NOT attisdropped AND seqincrement > 0
          AND seqrelid = pg_get_serial_sequence($1::text, attname)::regclass`,
      [table],
    );
    for (const { name, sequence } of rows) {
      const moved = await client.sql<{ value: unknown }>(
        `SELECT setval($1::text::regclass, highest) AS value
           FROM (SELECT max(${quoted(name)})::bigint AS highest FROM ${table}) t, ${sequence} s
          WHERE highest > s.last_value OR highest = s.last_value AND NOT s.is_called`,
        [sequence],
      );
      for (const { value } of moved.rows)
        notes.push(`the sequence ${sequence} continues after ${String(value)}`);
    }
  } catch (error) {
    if (!isThemisError(error)) throw error;
    notes.push(`the sequences of ${sql.name} were not advanced (${error.message}); use setval()`);
  }
  return notes;
}
