import { type FileColumn } from '@themisdb/files';
import { parseTableName, shortenedNames, themisError } from '@themisdb/protocol';
import { quoteIdentifier, toName } from '@themisdb/sql';
import { openForNewTable, type OpenSheet, type ReadOptions } from './records.ts';

export interface NewTable {
  /** A CREATE TABLE statement. */
  readonly definition: string;
  readonly notes: readonly string[];
  /** Saves the import from surveying the file again. */
  readonly opened: OpenSheet | undefined;
}

/** Derives a table from a CSV file or a workbook, all of which is read for that, or from the schema of a Parquet or Arrow file. */
export async function tableFor(
  file: string,
  choices: ReadOptions & { readonly collection: string },
  givenShardKey: string | undefined,
): Promise<NewTable> {
  const table = parseTableName(choices.collection);
  if (toName(table.name) !== table.name)
    throw refuse(
      `${choices.collection} is longer than the 63 bytes of a table's name; choose another with --collection`,
    );
  const opened = await openForNewTable(file, choices);
  const found =
    opened === undefined
      ? await (await import('./columnar-records.ts')).columnarColumns(file, choices.format)
      : opened.sheet.types();
  const shortened = shortenedNames(found.map(({ name }) => name));
  const nameOf = (heading: string): string => shortened.get(heading) ?? heading;
  const columns = withoutSystemAttributes(found).map((column) => ({
    ...column,
    heading: column.name,
    name: nameOf(column.name),
  }));
  const [key, shardKey] = [choices.key, givenShardKey].map((given) => given && nameOf(given));
  const names = columns.map(({ name }) => name);
  if (columns.length === 0)
    throw refuse(
      `${file} has no columns from which to make a table; for documents, add --documents`,
    );
  for (const [flag, name] of [
    ['--key', key],
    ['--shard-key', shardKey],
  ])
    if (name !== undefined && !names.includes(name))
      throw refuse(
        `${flag} ${name} is not a column of ${file}; its columns are ${names.join(', ')}`,
      );
  const lines = columns.map(({ name, type }) => `${quoteIdentifier(name)} ${type}`);
  if (key !== undefined) {
    const parts = new Set([shardKey ?? key, key]);
    lines.push(`PRIMARY KEY (${[...parts].map(quoteIdentifier).join(', ')})`);
  }
  const name = [...(table.schema === 'public' ? [] : [table.schema]), table.name]
    .map(quoteIdentifier)
    .join('.');
  const options = shardKey === undefined ? '' : ` WITH (shard_key = ${quoteIdentifier(shardKey)})`;
  return {
    definition: `CREATE TABLE ${name} (\n  ${lines.join(',\n  ')}\n)${options};`,
    notes: columns.flatMap(notesOn),
    opened,
  };
}

function notesOn({ heading, name, spoiler }: FileColumn & { readonly heading: string }): string[] {
  const notes: string[] = [];
  if (name !== heading)
    notes.push(
      `column ${JSON.stringify(heading)} is named ${JSON.stringify(name)}, because a name has at most 63 bytes`,
    );
  if (spoiler !== undefined)
    notes.push(
      `column ${name} has numbers, but is text because of cells such as ${JSON.stringify(spoiler)}; to change that, drop the table, and use --null for a missing value or --number ${heading}`,
    );
  return notes;
}

/** An export has the keys of its rows, which they keep. A column `_id` of another database is an ordinary one. */
function withoutSystemAttributes(columns: readonly FileColumn[]): FileColumn[] {
  const system = columns.some(({ name }) => name === '_key') ? /^_(key|id|rev|urn)$/ : /^_rev$/;
  return columns.filter(({ name }) => !system.test(name));
}

const refuse = (message: string): Error => themisError('INVALID_FIELD', { message });
