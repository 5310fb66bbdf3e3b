import { LRUCache } from 'lru-cache';
import {
  attribute,
  equalValues,
  makeObject,
  thresholds,
  type Value,
  type ValueObject,
  type Awaitable,
} from '@themisdb/base';
import { columnOfAttribute, themisError, type Uuid } from '@themisdb/protocol';
import { tokenOf, uuidOfKey } from '@themisdb/sharding';
import {
  columnPairsOf,
  isPersistent,
  keyOfPrimaryKey,
  SeenReferences,
  shardKeyPosition,
  type Rule,
  type StoredRecord,
  type Transaction,
  runsCode,
  findColumn,
  alreadyModified,
} from '@themisdb/storage';
import {
  type AttributePath,
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
  type ForeignKeySpec,
  type IndexInfo,
  sqlNameOf,
  parentOf,
  referrersOf,
  oidOfPart,
  foreignKeyPart,
  isCompiled,
} from '@themisdb/catalog';
import { tryStored } from './column-types.ts';
import { decimalSortKey } from './decimal.ts';
import { shownValues, sqlViolation } from './sql-rules.ts';
import { isAwaited } from './awaited-defaults.ts';
import {
  hasSeveralForms,
  equalValueIn,
  areEqualIn,
  assignedTo,
  keyIn,
  noEqualValue,
} from './key-values.ts';

interface ForeignKey {
  readonly from: CollectionInfo;
  readonly to: CollectionInfo;
  readonly spec: ForeignKeySpec;
  /** The table that has declared the key: `from`, or one of which it is a partition. */
  readonly root: CollectionInfo;
  /** The columns at each end. */
  readonly paths: Readonly<Record<End, readonly AttributePath[]>>;
}

/**
 * The rules for the foreign keys from and to a collection. A referenced entity must exist. Depending on
 * `onDelete`, removing it fails, cascades to the referring entities, or sets their columns to null. A null
 * column is not checked, unless the key is MATCH FULL. All reads go through the writing transaction, so a
 * concurrent removal causes a conflict at commit, at any isolation level.
 */
export function foreignKeyRule(collection: CollectionInfo, catalog: Catalog): Rule | undefined {
  if (collection.sql?.skipsForeignKeys === true) return undefined;
  const outgoing = keysOf(collection, catalog);
  const incoming = referrersOf(catalog, collection)
    .flatMap((other) => keysOf(other, catalog))
    .filter((key) => key.to.id === collection.id)
    // The keys act in the order of their creation.
    .sort((a, b) => oidOfKey(a) - oidOfKey(b));
  if (outgoing.length === 0 && incoming.length === 0) return undefined;
  return {
    kind: 'foreign keys',
    concerns: ({ before, after }) =>
      (before !== undefined && incoming.some((key) => differAt(key, 'to', before, after))) ||
      (after !== undefined && outgoing.some((key) => differAt(key, 'from', after, before))),
    async unconfirmed(transaction, rows) {
      if (transaction.constraints.modes.skipsForeignKeys === true) return [];
      const open = new Set<StoredRecord>();
      for (const key of outgoing) await findTargets(transaction, key, rows, open);
      return rows.filter((row) => open.has(row));
    },
    async afterWrite(transaction, { before, after }) {
      if (transaction.constraints.modes.skipsForeignKeys === true) return;
      if (before !== undefined)
        for (const key of incoming) await releaseTarget(transaction, key, before, after);
      for (const key of outgoing) {
        if (after === undefined || (await hasTarget(transaction, key, before, after))) continue;
        if (!tryDefer(transaction, key, 'from', after)) throw missingTarget(key, after);
      }
    },
  };
}

interface Violation {
  readonly row: StoredRecord;
  readonly error: Error;
}

/**
 * Returns a function that validates some foreign keys of a table against its existing rows, a batch at a time. It decodes
 * only the columns of those keys, and looks up each distinct value once. During a schema change, `from` may be the hidden
 * collection into which the rows have been copied.
 */
export function referenceValidator(
  from: CollectionInfo,
  isSelected: (spec: ForeignKeySpec) => boolean,
): (transaction: Transaction, rows: readonly StoredRecord[]) => Promise<Violation | undefined> {
  const seen = new Map(
    from.foreignKeys?.filter(isSelected).map((spec) => [spec, new SeenReferences(from, spec)]),
  );
  return async (transaction, rows) => {
    for (const key of keysOf(from, transaction.catalog)) {
      const references = seen.get(key.spec);
      if (references === undefined) continue;
      const unseen = rows.filter((row) => {
        row.readPaths(references.reader, references.values);
        return references.addValues();
      });
      const open = new Set<StoredRecord>();
      await findTargets(transaction, key, unseen, open);
      const doubtful = [...open];
      const found = await Promise.all(
        doubtful.map((row) => hasTarget(transaction, key, undefined, row)),
      );
      const row = doubtful[found.indexOf(false)];
      if (row !== undefined) return { row, error: missingTarget(key, row) };
    }
    return undefined;
  };
}

function oidOfKey({ from, spec }: ForeignKey): number {
  return oidOfPart(from, foreignKeyPart(from, from.foreignKeys!.indexOf(spec)));
}

function keysOf(from: CollectionInfo, catalog: Catalog): ForeignKey[] {
  return (from.foreignKeys ?? []).flatMap((spec) => {
    const { collection: name } = spec.references;
    const to = name === from.name ? from : catalog.find(from.namespace, name);
    const pathsAt = (end: End): AttributePath[] => columnsAt({ spec }, end).map(pathOf);
    const paths = { from: pathsAt('from'), to: pathsAt('to') };
    return to === undefined ? [] : [{ from, to, spec, paths, root: rootOf(from, spec, catalog) }];
  });
}

function rootOf(table: CollectionInfo, spec: ForeignKeySpec, catalog: Catalog): CollectionInfo {
  const parent = parentOf(table, catalog);
  const isInherited = parent?.foreignKeys?.some(
    ({ column, references }) =>
      column === spec.column && references.collection === spec.references.collection,
  );
  return isInherited === true ? rootOf(parent!, spec, catalog) : table;
}

function referencedColumn(spec: ForeignKeySpec): string {
  return spec.references.column ?? '_key';
}

type End = 'from' | 'to';

function columnsAt({ spec }: Pick<ForeignKey, 'spec'>, end: End): string[] {
  return columnPairsOf(spec).map((pair) => (end === 'from' ? pair.column : pair.references));
}

function valuesAt(key: ForeignKey, end: End, record: StoredRecord): Value[] {
  return key.paths[end].map((path) => record.read(path));
}

/** A record compiles a reader for each path object, so these are reused. */
const knownPaths = new LRUCache<string, AttributePath>({
  max: 1024,
  memoMethod: (column) => ({ steps: [column] }),
});

function pathOf(column: string): AttributePath {
  return knownPaths.memo(column);
}

/** Whether the other version of a row is absent, or has other values at one end of a key. */
function differAt(
  key: ForeignKey,
  end: End,
  row: StoredRecord,
  other: StoredRecord | undefined,
): boolean {
  return other === undefined || !equalValues(valuesAt(key, end, row), valuesAt(key, end, other));
}

const firstTargetsRead = 16;

/** Looks up the targets of new rows by their primary key, in the order of storage. Adds the rows for which that fails to `open`. */
async function findTargets(
  transaction: Transaction,
  key: ForeignKey,
  rows: readonly StoredRecord[],
  open: Set<StoredRecord>,
): Promise<void> {
  const wanted = new Map<
    string,
    { uuid: Uuid; token: number; referrers: { row: StoredRecord; match: Match }[] }
  >();
  for (const row of rows) {
    const match = valuesAt(key, 'from', row).includes(null) ? undefined : matchOf(key, 'from', row);
    if (match === undefined && key.spec.isMatchFull !== true) continue;
    const name = match && targetKeyOf(key, match);
    if (match === undefined || typeof name !== 'string') open.add(row);
    else if (wanted.has(name)) wanted.get(name)!.referrers.push({ row, match });
    else {
      const uuid = uuidOfKey(key.to, name);
      wanted.set(name, { uuid, token: Number(tokenOf(key.to, uuid)), referrers: [{ row, match }] });
    }
  }
  const sorted = [...wanted.values()].sort((a, b) => a.token - b.token);
  for (let count = firstTargetsRead; sorted.length > 0;) {
    const some = sorted.splice(0, count);
    const found = await transaction.reader(key.to).getMany(some.map(({ uuid }) => uuid));
    let bytes = 1;
    for (const [i, target] of found.entries()) {
      bytes += target?.byteLength ?? 0;
      for (const { row, match } of some[i]!.referrers)
        if (target === undefined || !matches(key.to, target, match)) open.add(row);
    }
    count = Math.ceil(
      Math.min(thresholds.batchRows, 4 * count, (count * thresholds.fetchedBytes) / bytes),
    );
  }
}

/** The `_key` of a target. It is undefined if the target has to be searched for, and not a string if none can exist. */
function targetKeyOf({ to }: ForeignKey, match: Match): Value | undefined {
  return [...match.values()].includes(noEqualValue)
    ? null
    : (match.get('_key') ?? keyFrom(to, match));
}

/** Whether a write satisfies a foreign key of its table. */
async function hasTarget(
  transaction: Transaction,
  key: ForeignKey,
  before: StoredRecord | undefined,
  after: StoredRecord,
): Promise<boolean> {
  const values = valuesAt(key, 'from', after);
  const hasNull = values.includes(null);
  if (hasNull && (key.spec.isMatchFull !== true || values.every((value) => value === null)))
    return true;
  if (before !== undefined && equalValues(valuesAt(key, 'from', before), values)) return true;
  if (!hasNull && (await targetExists(transaction, key, matchOf(key, 'from', after)))) return true;
  // A later write of the statement can have changed or removed the row, or given it another primary key.
  const now = await transaction.reader(key.from).get(after.uuid);
  if (now !== undefined && equalValues(valuesAt(key, 'from', now), values)) return false;
  const own = new Map<string, Value>(columnsAt(key, 'from').map((name, i) => [name, values[i]!]));
  if (key.spec.includesShardKey === true)
    own.set(key.from.shardKey!, attribute(after.document(), key.from.shardKey!));
  return (await findMatching(transaction, key.from, own, 1)).length === 0;
}

/**
 * Defers the violation by a row at one end of a foreign key. It is resolved once the row's values have a target, or no
 * row refers to them any more.
 */
function tryDefer(transaction: Transaction, key: ForeignKey, end: End, row: StoredRecord): boolean {
  const { name, deferrable } = key.spec;
  if (deferrable === undefined) return false;
  return transaction.constraints.tryDefer(
    {
      table: key.from,
      name: name!,
      deferrable,
      referenced: key.to.name,
      variant: end,
      run: ({ after }) => mustBeResolved(transaction, key, end, after!),
    },
    { collection: key[end], after: row },
  );
}

async function mustBeResolved(
  transaction: Transaction,
  key: ForeignKey,
  end: End,
  row: StoredRecord,
): Promise<void> {
  const values = valuesAt(key, end, row);
  const own = new Map(columnsAt(key, end).map((column, i) => [column, values[i]!]));
  const [referring, target] =
    end === 'from' ? [own, matchOf(key, end, row)] : [matchOf(key, end, row), own];
  // A rewrite can have replaced either table by a copy.
  const [from, to] = [key.from, key.to].map(
    (each) => transaction.catalog.find(each.namespace, each.name) ?? each,
  );
  if (!values.includes(null) && (await targetExists(transaction, { ...key, to: to! }, target)))
    return;
  if ((await findMatching(transaction, from!, referring, 1)).length > 0)
    throw namedViolation(key, end, Object.fromEntries(own));
}

function missingTarget(key: ForeignKey, row: StoredRecord): Error {
  if (key.spec.name !== undefined) return namedViolation(key, 'from', row.document());
  const scope = key.spec.includesShardKey === true ? ` with the same ${key.to.shardKey}` : '';
  return violation(
    key,
    `no ${referencedColumn(key.spec)} in ${key.to.name}${scope} has the value of ${key.from.name}.${key.spec.column}`,
  );
}

async function targetExists(
  transaction: Transaction,
  key: ForeignKey,
  match: Match,
): Promise<boolean> {
  const value = targetKeyOf(key, match);
  if (value === undefined) {
    const [uuid] = await findMatching(transaction, key.to, match, 1);
    // The row is locked because it is read. A lock on its unique value alone would not yield to FOR UPDATE.
    return uuid !== undefined && (await transaction.reader(key.to).get(uuid)) !== undefined;
  }
  if (typeof value !== 'string') return false;
  const table = transaction.reader(key.to);
  const target = await table.get(table.uuidOf(value));
  // A lookup by a key that is a UUID ignores letter case. Require an exact match anyway. Otherwise,
  // removing the referenced entity later would not find this row, because that search compares keys
  // exactly.
  return target !== undefined && matches(key.to, target, match);
}

/** Returns the `_key` that follows from a match on all columns of the primary key. */
function keyFrom(collection: CollectionInfo, match: Match): Value | undefined {
  const values = collection.sql?.primaryKey?.columns.map((column) => match.get(column));
  if (values === undefined || values.includes(undefined)) return undefined;
  if ([...match.keys()].some((name) => hasSeveralForms(findColumn(collection.columns, name))))
    return undefined;
  return keyOfPrimaryKey(values as Value[], shardKeyPosition(collection));
}

/** The values that entities must have, by column. */
type Match = ReadonlyMap<string, Value>;

/**
 * Returns the column values that an entity at the other end of a foreign key must have in order to be
 * related to `record`.
 */
function matchOf({ from, to, spec }: ForeignKey, end: 'from' | 'to', record: StoredRecord): Match {
  const pairs = columnPairsOf(spec).map((pair) => ({ from: pair.column, to: pair.references }));
  if (spec.includesShardKey === true) pairs.unshift({ from: from.shardKey!, to: to.shardKey! });
  const other = end === 'from' ? 'to' : 'from';
  const tables = { from, to };
  return new Map(
    pairs.map((pair) => {
      const value = record.read(pathOf(pair[end]));
      const columnAt = (at: End): ColumnSpec | undefined =>
        findColumn(tables[at].columns, pair[at]);
      return [pair[other], equalValueIn(columnAt(other), value, columnAt(end))];
    }),
  );
}

function matches(collection: CollectionInfo, record: StoredRecord, match: Match): boolean {
  return [...match].every(([column, value]) =>
    areEqualIn(findColumn(collection.columns, column), record.read(pathOf(column)), value),
  );
}

/** The column that a field of an index can look up. */
function columnOfField(collection: CollectionInfo, field: string): string | undefined {
  const { columns, foreignKeys = [], sql } = collection;
  if (!isCompiled(field) && !field.startsWith('('))
    return hasSeveralForms(findColumn(columns, field)) ? undefined : field;
  const key = foreignKeys.find(({ fields }) => fields?.includes(field));
  if (key !== undefined) return columnPairsOf(key)[key.fields!.indexOf(field)]!.column;
  const index = sql?.indexes?.find(
    ({ fields, keys, predicate }) =>
      predicate === undefined &&
      keys.every(({ operator }) => operator !== '&&') &&
      fields.length === keys.length &&
      fields.includes(field),
  );
  const name = index?.keys[index.fields.indexOf(field)]!.column;
  return name && findColumn(columns, name)?.name;
}

/** Handles the removal of a referenced entity, or a change of its referenced columns. */
async function releaseTarget(
  transaction: Transaction,
  key: ForeignKey,
  before: StoredRecord,
  after: StoredRecord | undefined,
): Promise<void> {
  const { from, spec } = key;
  const values = valuesAt(key, 'to', before);
  if (values.includes(null)) return;
  // A column that the key lists twice cannot refer to two different values.
  const columns = columnsAt(key, 'from');
  if (columns.some((name, i) => !equalValues(values[columns.indexOf(name)]!, values[i]!))) return;
  if (after !== undefined && equalValues(valuesAt(key, 'to', after), values)) return;
  const declared = after === undefined ? spec.onDelete : spec.onUpdate;
  const action = declared ?? 'restrict';
  const limit = action === 'restrict' ? 1 : undefined;
  const match = matchOf(key, 'to', before);
  const referring = await findMatching(transaction, from, match, limit);
  const isSet = (_: unknown, i: number): boolean =>
    after !== undefined || spec.deleteSets?.includes(i) !== false;
  const isRemoval = action === 'cascade' && after === undefined;
  const options = { mergeObjects: false, isCascaded: true, keepsGenerated: true, root: key.root };
  if (action !== 'restrict' && runsCode(key.root))
    await transaction.code.announce({
      collection: key.root,
      event: isRemoval ? 'delete' : 'update',
      columns: columns.filter(isSet),
      isCascaded: true,
    });
  if (referring.length === 0) return;
  const makePatch = async (): Promise<ValueObject> => {
    const patch = makeObject();
    for (const [i, name] of columns.entries()) {
      if (!isSet(name, i)) continue;
      if (action === 'set default') patch[name] = await defaultOf(transaction, from, name);
      else
        patch[name] =
          action === 'cascade' && after !== undefined ? cascadedValue(key, i, after) : null;
    }
    return patch;
  };
  let patch = await makePatch();
  const isUnchanged = equalValues(Object.values(patch), values.filter(isSet));
  if (action === 'restrict' || isUnchanged) {
    // Unless RESTRICT was declared, another row of the statement may take over the value.
    const own = new Map(columnsAt(key, 'to').map((name, i) => [name, values[i]!]));
    if (declared !== 'restrict' && (await targetExists(transaction, key, own))) return;
    if (declared === undefined && tryDefer(transaction, key, 'to', before)) return;
    transaction.writer(from).noteConflictingRow(referring[0]!);
    if (spec.name !== undefined) throw namedViolation(key, 'to', before.document());
    throw violation(key, `entities of ${from.name} still refer to it by ${spec.column}`);
  }
  for (const [i, uuid] of referring.entries()) {
    if (i > 0 && action === 'set default') patch = await makePatch();
    if (runsCode(from) || runsCode(key.root)) {
      const row = await transaction.reader(from).get(uuid);
      if (row === undefined || !matches(from, row, match)) throw alreadyModified();
    }
    await (isRemoval
      ? transaction.writer(from).remove(uuid, options)
      : transaction.writer(from).update(uuid, patch, options));
    await transaction.writer(from).makeRoom();
  }
}

function defaultOf(
  transaction: Transaction,
  table: CollectionInfo,
  name: string,
): Awaitable<Value> {
  const column = findColumn(table.columns, name);
  const isComputed =
    column?.sql !== undefined && (isAwaited(column) || column.defaultExpression !== undefined);
  return isComputed
    ? transaction.code.defaultOf({ collection: table, event: 'update', isCascaded: true }, name)
    : (column?.default ?? null);
}

/** Converts the new value of a referenced column for the referring one, as an assignment does. */
function cascadedValue(key: ForeignKey, position: number, target: StoredRecord): Value {
  const { column, references } = columnPairsOf(key.spec)[position]!;
  return assignedTo(
    findColumn(key.from.columns, column),
    attribute(target.document(), references),
    findColumn(key.to.columns, references),
  );
}

/** Removes the entities in which an attribute has a value. */
export async function removeMatching(
  transaction: Transaction,
  collection: CollectionInfo,
  name: string,
  value: Value,
): Promise<void> {
  for (const uuid of await findMatching(
    transaction,
    collection,
    new Map([[name, value]]),
    undefined,
  )) {
    if ((await transaction.reader(collection).get(uuid)) !== undefined)
      await transaction.writer(collection).remove(uuid, { isCascaded: true });
    await transaction.writer(collection).makeRoom();
  }
}

async function findMatching(
  transaction: Transaction,
  collection: CollectionInfo,
  match: Match,
  limit: number | undefined,
): Promise<Uuid[]> {
  const found: Uuid[] = [];
  if ([...match.values()].includes(noEqualValue)) return found;
  const index = indexOn(collection, match);
  if (index !== undefined) {
    const equal = index.fields.slice(0, match.size).map((field, n) => {
      const name = columnOfField(collection, field)!;
      if (name !== field) return keyIn(findColumn(collection.columns, name), match.get(name)!);
      const value = match.get(field)!;
      if (index.paths[n]!.expression === undefined) return value;
      // The index stores large decimals as sort keys, under which "1.5" and "1.50" are equal. A scan
      // without the index compares the stored strings. To get the same result, accept a value only in
      // the exact form in which the column stores it.
      const column = findColumn(collection.columns, name)!;
      return tryStored(value, column) === value && decimalSortKey(value);
    });
    for await (const batch of transaction.reader(collection).scanIndex(index, { equal }, { limit }))
      found.push(...batch.map((entry) => entry.uuid));
    return found;
  }
  for await (const batch of transaction.reader(collection).scan()) {
    for (const record of batch) if (matches(collection, record, match)) found.push(record.uuid);
    if (limit !== undefined && found.length >= limit) break;
  }
  return found;
}

/**
 * Finds a ready index that begins with the columns of `match`. A sparse index qualifies only if it has
 * no other fields.
 */
function indexOn(collection: CollectionInfo, match: Match): IndexInfo | undefined {
  const usable = collection.indexes.filter(
    (index) =>
      index.state === 'ready' &&
      isPersistent(index) &&
      [...match.keys()].every((column) =>
        index.fields
          .slice(0, match.size)
          .some((field) => columnOfField(collection, field) === column),
      ) &&
      (!index.sparse || index.fields.length === match.size),
  );
  // A lookup in a unique index reads one key, which can be locked.
  return usable.find(({ unique, fields }) => unique && fields.length === match.size) ?? usable[0];
}

function violation(key: ForeignKey, why: string): Error {
  return themisError('FOREIGN_KEY_VIOLATION', {
    message: `foreign key ${key.from.name}.${key.spec.column} → ${key.to.name}.${referencedColumn(key.spec)}: ${why}`,
    details: {
      collection: key.from.name,
      column: key.spec.column,
      references: { collection: key.to.name, column: referencedColumn(key.spec) },
    },
  });
}

/** The violation of a foreign key that SQL has declared, by the row at one of its ends. */
function namedViolation(key: ForeignKey, end: End, row: ValueObject): Error {
  const table = end === 'from' ? key.from : key.root;
  const [from, to, constraint] = [sqlNameOf(table), sqlNameOf(key.to), key.spec.name!];
  const columns = columnsAt(key, end);
  const shown = `Key (${columns.map(columnOfAttribute).join(', ')})=(${shownValues(key[end], columns, row)})`;
  const [message, detail] =
    end === 'from'
      ? [
          `insert or update on table "${from}" violates foreign key constraint "${constraint}"`,
          columns.some((column) => attribute(row, column) === null)
            ? 'MATCH FULL does not allow mixing of null and nonnull key values.'
            : `${shown} is not present in table "${to}".`,
        ]
      : [
          `update or delete on table "${to}" violates foreign key constraint "${constraint}" on table "${from}"`,
          `${shown} is still referenced from table "${from}".`,
        ];
  const facts = { sqlstate: '23503', constraint, detail, references: key.spec.references };
  return sqlViolation('FOREIGN_KEY_VIOLATION', table, message, facts);
}
