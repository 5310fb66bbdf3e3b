import { quoteIdentifier, type CollectionBody, type IndexBody } from '@themisdb/protocol';
import { sqlCondition } from '../../components/filters/sql-selection.ts';
import { isRecord } from '../../lib/columns.ts';
import { holdsText, isTable, keyColumn, sqlColumnName, tableName } from '../../lib/tables.ts';
import { clientOf } from '../../server/client.ts';
import { vectorIndexOf } from '../vectors/queries.ts';
import { sqlDistance } from '../vectors/sql-queries.ts';
import { pageSize, type PreparedSearch, type TextSearch } from './queries.ts';
import { tsqueryOf, whileTyping } from './words.ts';

/** The number of columns that are shown beside the highlights. */
const othersMax = 5;
/** The number of rows that the words and the vector each contribute to a hybrid search. */
const candidatesMax = 100;

/** Returns a table's GIN index on a `tsvector`. A text index with another analyzer serves only AQL. */
export function tsvectorIndexOf(table: CollectionBody): IndexBody | undefined {
  if (!isTable(table)) return undefined;
  return table.indexes.find(
    ({ analyzer }) => isRecord(analyzer) && analyzer['type'] === 'postgres',
  );
}

/** The keys of the table's indexes, as `useIndexKey` returns them. */
interface IndexKeys {
  readonly words: string;
  readonly vector: string | undefined;
}

export function sqlSearch(
  table: CollectionBody,
  search: TextSearch,
  keys: IndexKeys,
): PreparedSearch {
  const { typed, isAny, near, offset } = search;
  const { config, fields } = sourceOf(table, keys.words);
  const query = `to_tsquery(${config}$1)`;
  const filters = search.filters.map((filter) => sqlCondition(table, filter));
  const matches = `FROM ${tableName(table)}\nWHERE ${[`${keys.words} @@ ${query}`, ...filters].join('\n  AND ')}`;
  const others = table
    .columns!.filter(
      ({ type, sql }) =>
        !/^(json|array|object|bytes|vector)$/.test(type) &&
        !/^(tsvector|vector|halfvec)$/.test(sql?.type ?? ''),
    )
    .map(({ name }) => sqlColumnName(table, name))
    .filter((name) => !fields.includes(name))
    .slice(0, othersMax);
  const key = keyColumn(table);
  const outputs = [
    [key, ...others.map(quoteIdentifier)].join(', '),
    ...fields
      .map(quoteIdentifier)
      .map((field) => `ts_headline(${config}${field}, ${query}) AS ${field}`),
  ].join(',\n  ');
  const score = `bm25(${keys.words}, ${query})`;
  const page = `ORDER BY 1 DESC LIMIT ${pageSize}${offset === 0 ? '' : ` OFFSET ${offset}`}`;

  let text = `SELECT ${score} AS score, ${outputs}\n${matches}\n${page}`;
  if (near !== undefined) {
    const index = vectorIndexOf(table)!;
    const distance = sqlDistance(
      table,
      { index, isVector: typeof near !== 'string' },
      keys.vector!,
      '$2',
    );
    const where = filters.length === 0 ? '' : ` WHERE ${filters.join(' AND ')}`;
    // Scores and distances cannot be compared, so the reciprocals of their ranks are added.
    text = `WITH by_words AS (
  SELECT ${key} AS key, ${score} AS score
  ${matches.replace('\n', ' ')} ORDER BY 2 DESC LIMIT ${candidatesMax}
), by_vector AS (
  SELECT ${key} AS key, ${distance} AS distance
  FROM ${tableName(table)}${where} ORDER BY 2 LIMIT ${candidatesMax}
), ranks AS (
  SELECT key, rank() OVER (ORDER BY score DESC) FROM by_words
  UNION ALL SELECT key, rank() OVER (ORDER BY distance) FROM by_vector WHERE distance IS NOT NULL
), fused AS (
  SELECT key AS fused_key, sum(1.0 / (60 + rank))::float8 AS fused_score FROM ranks GROUP BY key
)
SELECT fused_score AS score, ${outputs}
FROM fused JOIN ${tableName(table)} ON ${key} = fused_key
${page}`;
  }

  const params = {
    $1: tsqueryOf(whileTyping(typed), isAny),
    ...(near !== undefined && { $2: near }),
  };
  const find = async (words: string): ReturnType<PreparedSearch['run']> => {
    const options = { rowMode: 'array', notation: 'sql' } as const;
    const select = async (sql: string): Promise<readonly (readonly unknown[])[]> =>
      (
        await clientOf(table.namespace).sql<readonly unknown[]>(
          sql,
          Object.values({ ...params, $1: words }),
          options,
        )
      ).rows;
    const [rows, counts] = await Promise.all([
      select(text),
      near === undefined ? select(`SELECT count(*) ${matches}`) : undefined,
    ]);
    const hits = rows.map(([found, rowKey, ...values]) => ({
      score: found as number,
      key: rowKey as string,
      others: Object.fromEntries(others.map((name, at) => [name, values[at]])),
      marked: values.slice(others.length),
    }));
    return { hits, total: counts?.[0]![0] as number | undefined };
  };
  const run: PreparedSearch['run'] = async () => {
    const found = await find(params.$1);
    const wider = tsqueryOf(whileTyping(typed), isAny, true);
    return found.total === 0 && wider !== params.$1 ? await find(wider) : found;
  };
  return { text, params, fields, run };
}

/**
 * Finds the text columns from which a vector is computed, and its configuration as the first argument of a call.
 * Neither is known for a `tsvector` that a trigger fills, so all text columns and the default configuration are used.
 */
function sourceOf(
  table: CollectionBody,
  indexKey: string,
): { readonly config: string; readonly fields: readonly string[] } {
  const columns = table.columns!;
  const stored = columns.find(({ name }) => quoteIdentifier(name) === indexKey);
  const expression = stored?.generated ?? indexKey;
  const config = /to_tsvector\s*\(\s*('[\w.]+')(?:::regconfig)?\s*,/i.exec(expression)?.[1];
  const names: readonly string[] = expression.match(/'[^']*'|::\w+|"(?:[^"]|"")+"|\w+/g) ?? [];
  const texts = columns.filter(holdsText).map(({ name }) => sqlColumnName(table, name));
  const named = texts.filter(
    (name) => names.includes(quoteIdentifier(name)) || names.includes(`"${name}"`),
  );
  return {
    config: config === undefined ? '' : `${config}, `,
    fields: named.length > 0 ? named : texts,
  };
}
