// The keys of a partitioned table, and the bounds of its partitions.

import {
  boundCheckOf,
  partitionsOf,
  sqlNameOf,
  type Partition,
  type CollectionInfo,
  type PartitionBound,
  type SqlPartitioning,
  ownColumn,
  type StoredSql,
  builtInCollation,
} from '@themisdb/catalog';
import { sqlColumnType } from '@themisdb/models';
import { sqlTree, castName } from '@themisdb/planner';
import {
  formatType,
  quoteIdentifier,
  quoteLiteral,
  sqlError,
  unsupported,
  utcContext,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { findColumn } from '@themisdb/storage';
import type { Ddl } from '../ddl-context.ts';
import { draftOf, type TableDraft } from './table-draft.ts';

const { namesOf, nodeAs, nodesAs } = sqlTree;

type Limit = readonly (string | number)[];

const partitionsMax = 1000;

export function partitioningOf(
  { strategy: written, partParams }: pg.PartitionSpec,
  draft: TableDraft,
): SqlPartitioning {
  const strategy = written!.split('_').at(-1)!.toLowerCase() as SqlPartitioning['strategy'];
  if (strategy === 'list' && partParams!.length > 1)
    throw sqlError('42P17', 'cannot use "list" partition strategy with more than one column');
  if (partParams!.length > 32)
    throw sqlError('54011', 'cannot partition using more than 32 columns');
  const keys = nodesAs(partParams, 'PartitionElem').map(
    ({ name: column, expr, collation, opclass }) => {
      if ((collation ?? opclass) !== undefined)
        throw unsupported('a collation or an operator class in a partition key', 'Leave it out.');
      const text =
        column === undefined ? draft.store(expr!, { kind: 'index expression' }) : ownColumn(column);
      const { type, isImmutable, columns } = draft.compile(text, { kind: 'index expression' });
      if (!isImmutable)
        throw sqlError('42P17', 'functions in partition key expression must be marked IMMUTABLE');
      if (columns.length === 0)
        throw sqlError('42P17', 'cannot use constant expression as partition key');
      if (columns.some((name) => draft.column(name).generated !== undefined))
        throw sqlError('42P17', 'cannot use generated column in partition key');
      if (
        strategy === 'hash' &&
        (partParams!.length > 1 || !/^(int[248]|text|varchar|uuid)$/.test(type.name))
      )
        throw unsupported(
          'hash partitioning by this key',
          'Use one integer, text or uuid, or WITH (shard_key = …).',
        );
      return { column, text };
    },
  );
  return { strategy, keys, partitions: [] };
}

function keyTypesOf(parent: CollectionInfo, ddl: Ddl): SqlType[] {
  return parent.sql!.partitioning!.keys.map(
    ({ text }) => draftOf(parent, ddl).compile(text, { kind: 'index expression' }).type,
  );
}

/** Evaluates the bound of a new partition. @throws 42P16, or 42P17 if it is empty or overlaps another. */
export async function boundOf(
  spec: pg.PartitionBoundSpec,
  name: string,
  parent: CollectionInfo,
  ddl: Ddl,
): Promise<PartitionBound> {
  const {
    is_default,
    listdatums = [],
    lowerdatums = [],
    upperdatums = [],
    modulus = 0,
    remainder = 0,
  } = spec;
  const { strategy: kind, keys } = parent.sql!.partitioning!;
  const keyTypes = keyTypesOf(parent, ddl);
  if (is_default === true ? kind === 'hash' : spec.strategy !== kind[0])
    throw sqlError('42P16', `invalid bound specification for a ${kind} partition`);
  const valueOf = async (node: pg.Node, i: number): Promise<string | null> => {
    if (/"(ColumnRef|SubLink)"/.test(JSON.stringify(node)))
      throw sqlError(
        '0A000',
        'cannot use column reference or subquery in partition bound expression',
      );
    const type = keyTypes[i]!;
    const { column } = keys[i]!;
    const spec = column === undefined ? undefined : findColumn(parent.columns!, column);
    // Numbers and times are fitted to their column. A cast would cut a string short.
    const cast =
      spec !== undefined && 'NDT'.includes(type.category)
        ? formatType(type, sqlColumnType(spec).typmod)
        : castName(type);
    await ddl.session.schemaTransaction?.schema!.switchNow();
    const value =
      (await ddl.run(ddl.parse(`SELECT (${ddl.source.of(node)})::${cast}`))).rows[0]?.[0] ?? null;
    return value === null ? null : type.output(value, utcContext);
  };
  const limitOf = async (nodes: readonly pg.Node[]): Promise<Limit> => {
    if (nodes.length !== keyTypes.length)
      throw sqlError('42P16', 'FROM and TO must specify exactly one value per partitioning column');
    const limit: (string | number)[] = [];
    for (const [i, node] of nodes.entries()) {
      const word = namesOf(nodeAs(node, 'ColumnRef')?.fields).join();
      const value = word === 'minvalue' ? -1 : word === 'maxvalue' ? 1 : await valueOf(node, i);
      if (value === null) throw sqlError('42P17', 'cannot specify NULL in range bound');
      if (typeof limit.at(-1) === 'number' && limit.at(-1) !== value)
        throw sqlError('42804', 'every bound following MINVALUE or MAXVALUE must be the same');
      limit.push(value);
    }
    return limit;
  };
  const values = new Set<string | null>();
  for (const node of listdatums) {
    await ddl.pause();
    values.add(await valueOf(node, 0));
  }
  if (kind === 'hash' && remainder >= modulus)
    throw sqlError('42P16', 'remainder for hash partition must be less than modulus');
  const bound: PartitionBound =
    is_default === true
      ? { kind: 'default' }
      : kind === 'list'
        ? { kind, values: [...values] }
        : kind === 'hash'
          ? { kind, modulus, remainder }
          : { kind, from: await limitOf(lowerdatums), to: await limitOf(upperdatums) };
  await mustFit(bound, name, parent, ddl);
  return bound;
}

/** Returns the order of the values in some bounds. */
async function orderOf(
  bounds: readonly PartitionBound[],
  parent: CollectionInfo,
  ddl: Ddl,
): Promise<(a: Limit, b: Limit) => number> {
  const ranks: Map<unknown, number>[] = [];
  for (const [i, type] of keyTypesOf(parent, ddl).entries()) {
    const texts = bounds
      .flatMap((each): readonly unknown[] =>
        each.kind === 'list'
          ? each.values
          : each.kind === 'range'
            ? [each.from[i], each.to[i]]
            : [],
      )
      .filter((each) => typeof each === 'string');
    const collation = findColumn(parent.columns, parent.sql!.partitioning!.keys[i]!.column ?? '')
      ?.sql?.collation;
    const key = `v::${castName(type)} ${collation === undefined ? '' : `COLLATE ${quoteIdentifier(builtInCollation(collation))}`}`;
    const { rows } = await ddl.run(
      ddl.parseStored(
        `SELECT v, rank() OVER (ORDER BY ${key}) FROM jsonb_array_elements_text(${quoteLiteral(JSON.stringify(texts))}) t (v)`,
      ),
    );
    ranks.push(new Map([[-1, 0], [1, rows.length + 1], ...(rows as [unknown, number][])]));
  }
  return (a, b) => ranks.reduce((order, rank, i) => order || rank.get(a[i])! - rank.get(b[i])!, 0);
}

async function mustFit(
  own: PartitionBound,
  name: string,
  parent: CollectionInfo,
  ddl: Ddl,
): Promise<void> {
  const siblings = partitionsOf(parent, ddl.session.catalog);
  if (siblings.length >= partitionsMax)
    throw sqlError('54000', `a table can have ${partitionsMax} partitions`, {
      hint: 'Shards already spread a table over the nodes.',
    });
  const order = await orderOf([own, ...siblings.map(({ bound }) => bound)], parent, ddl);
  if (own.kind === 'range' && order(own.from, own.to) >= 0)
    throw sqlError('42P17', `empty range bound specified for partition "${name}"`);
  const overlaps = ({ bound }: Partition): boolean => {
    if (own.kind === 'range' && bound.kind === 'range')
      return order(own.from, bound.to) < 0 && order(bound.from, own.to) < 0;
    if (own.kind === 'list' && bound.kind === 'list')
      return own.values.some((a) => bound.values.some((b) => order([a ?? -1], [b ?? -1]) === 0));
    if (own.kind !== 'hash' || bound.kind !== 'hash') return own.kind === bound.kind;
    const smaller = Math.min(own.modulus, bound.modulus);
    if (Math.max(own.modulus, bound.modulus) % smaller !== 0)
      throw sqlError(
        '42P17',
        'every hash partition modulus must be a factor of the next larger modulus',
      );
    return own.remainder % smaller === bound.remainder % smaller;
  };
  const other = siblings.find(overlaps);
  if (other !== undefined)
    throw sqlError(
      '42P17',
      `partition "${name}" would overlap partition "${sqlNameOf(other.table)}"`,
    );
}

/** Compares the keys with one end of a range, as a row. */
function limitText(keys: readonly string[], [value, ...rest]: Limit, operator: '>' | '<'): string {
  if (typeof value !== 'string') return String((value === -1) === (operator === '>'));
  const [key, text] = [keys[0]!, quoteLiteral(value)];
  if (rest.length === 0) return `${key} ${operator === '>' ? '>=' : '<'} ${text}`;
  return `(${key} ${operator} ${text} OR (${key} = ${text} AND ${limitText(keys.slice(1), rest, operator)}))`;
}

function conditionsOf(bound: PartitionBound, partitioning: SqlPartitioning, ddl: Ddl): string[] {
  const keys = partitioning.keys.map(({ text, column }) =>
    column === undefined ? `(${ddl.names.print(text)})` : quoteIdentifier(column),
  );
  const present = keys.map((key) => `${key} IS NOT NULL`);
  switch (bound.kind) {
    case 'range':
      return [...present, limitText(keys, bound.from, '>'), limitText(keys, bound.to, '<')].filter(
        (each) => each !== 'true',
      );
    case 'list': {
      const listed = bound.values.filter((each) => each !== null).map(quoteLiteral);
      const isListed = listed.length === 0 ? 'false' : `${keys[0]} IN (${listed.join(', ')})`;
      return bound.values.includes(null)
        ? [`(${keys[0]} IS NULL OR ${isListed})`]
        : [...present, isListed];
    }
    case 'hash':
      return [
        `coalesce(partition_remainder(${keys[0]}, ${bound.modulus}), 0) = ${bound.remainder}`,
      ];
    default:
      return partitioning.partitions.flatMap((each) =>
        each.bound.kind === 'default'
          ? []
          : `NOT (${conditionsOf(each.bound, partitioning, ddl).join(' AND ')})`,
      );
  }
}

/** The condition for the rows of a partition, which is never null. */
export function boundCheck(bound: PartitionBound, parent: CollectionInfo, ddl: Ddl): StoredSql {
  const inherited = boundCheckOf(parent);
  const conditions = [
    ...(inherited ? [ddl.names.print(inherited)] : []),
    ...conditionsOf(bound, parent.sql!.partitioning!, ddl),
  ];
  return draftOf(parent, ddl).store(
    conditions.join(' AND ') || 'true',
    { kind: 'check constraint' },
    true,
  );
}

/** Changes the values in the bounds of a table's partitions. */
export function withBoundValues(
  parent: CollectionInfo,
  change: (text: string, type: SqlType) => string,
  ddl: Ddl,
): SqlPartitioning['partitions'] {
  const keyTypes = keyTypesOf(parent, ddl);
  const inLimit = (limit: Limit): Limit =>
    limit.map((value, i) => (typeof value === 'string' ? change(value, keyTypes[i]!) : value));
  return parent.sql!.partitioning!.partitions.map((partition) => {
    const { bound } = partition;
    if (bound.kind === 'range')
      return {
        ...partition,
        bound: { ...bound, from: inLimit(bound.from), to: inLimit(bound.to) },
      };
    if (bound.kind !== 'list') return partition;
    return {
      ...partition,
      bound: {
        ...bound,
        values: bound.values.map((value) => (value === null ? null : change(value, keyTypes[0]!))),
      },
    };
  });
}
