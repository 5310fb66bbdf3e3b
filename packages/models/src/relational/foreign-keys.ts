import {
  attribute,
  equalValues,
  makeObject,
  thresholds,
  type Value,
  type ValueObject,
  type Awaitable,
  PartSize,
} from '@themisdb/base';
import { columnOfAttribute, themisError, type Uuid } from '@themisdb/protocol';
import { tokenOf, uuidOfKey } from '@themisdb/sharding';
import {
  columnPairsOf,
  keyOfPrimaryKey,
  SeenReferences,
  shardKeyPosition,
  type Rule,
  type StoredRecord,
  type Transaction,
  runsCode,
  findColumn,
  alreadyModified,
  triggeredTables,
  type RowBatches,
  type WrittenRow,
} from '@themisdb/storage';
import {
  shownNameOf,
  type AttributePath,
  type Catalog,
  type CollectionInfo,
  type ForeignKeySpec,
  sqlNameOf,
  parentOf,
  referrersOf,
  oidOfPart,
  foreignKeyPart,
} from '@themisdb/catalog';
import { writeReferrer, writeReferrers, type Cascade } from './cascade.ts';
import {
  canBeReferenced,
  columnsAt,
  findMatching,
  findReferrers,
  matches,
  matchOf,
  pairsOf,
  pathOf,
  valuesAt,
  type End,
  type ForeignKey,
  type Match,
} from './related-rows.ts';
import { shownValues, sqlViolation } from './sql-rules.ts';
import { isAwaited } from './awaited-defaults.ts';
import { hasSeveralForms, assignedTo, noEqualValue } from './key-values.ts';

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
  const releasesTarget = ({ before, after }: WrittenRow): boolean => {
    if (before === undefined) return false;
    for (const key of incoming) if (differAt(key, 'to', before, after)) return true;
    return false;
  };
  const hasTriggers = (): boolean => triggeredTables(collection, catalog).length > 0;
  return {
    kind: 'foreign keys',
    concerns(row) {
      if (releasesTarget(row)) return true;
      for (const key of outgoing) if (needsTarget(key, row)) return true;
      return false;
    },
    async unconfirmed(transaction, rows) {
      if (transaction.constraints.modes.skipsForeignKeys === true) return [];
      const open = new Set<StoredRecord>();
      for (const key of outgoing) await findTargets(transaction, key, rows, open);
      return rows.filter((row) => open.has(row));
    },
    async tryAfterWrites(transaction, rows, isExclusive) {
      if (transaction.constraints.modes.skipsForeignKeys === true) return true;
      if (await holdsForAll(rows, ({ after }) => after === undefined))
        return (
          !hasTriggers() && (await tryReleaseTargets(transaction, incoming, rows, isExclusive))
        );
      return (
        (await holdsForAll(rows, (row) => !releasesTarget(row))) &&
        (await haveTargets(transaction, outgoing, rows))
      );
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

function needsTarget(key: ForeignKey, { before, after }: WrittenRow): boolean {
  return after !== undefined && differAt(key, 'from', after, before);
}

async function holdsForAll(rows: RowBatches, test: (row: WrittenRow) => boolean): Promise<boolean> {
  for await (const batch of rows()) if (!batch.every(test)) return false;
  return true;
}

/** Whether many writes satisfy the foreign keys of their table. */
async function haveTargets(
  transaction: Transaction,
  keys: readonly ForeignKey[],
  rows: RowBatches,
): Promise<boolean> {
  for (const key of keys) {
    const validate = referenceValidator(key.from, (spec) => spec === key.spec);
    for await (const batch of rows()) {
      const changed = batch.filter((row) => needsTarget(key, row)).map(({ after }) => after!);
      if ((await validate(transaction, changed)) !== undefined) return false;
    }
  }
  return true;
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
    if (to === undefined) return [];
    const pathsAt = (end: End): AttributePath[] => columnsAt({ spec }, end).map(pathOf);
    const paths = { from: pathsAt('from'), to: pathsAt('to') };
    const pairs = pairsOf(from, to, spec);
    return [{ from, to, spec, paths, pairs, root: rootOf(from, spec, catalog) }];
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
  const size = new PartSize(firstTargetsRead, thresholds.batchRows, thresholds.fetchedBytes);
  while (sorted.length > 0) {
    const some = sorted.splice(0, size.count);
    const found = await transaction.reader(key.to).getMany(some.map(({ uuid }) => uuid));
    let bytes = 0;
    for (let i = 0; i < found.length; i++) {
      const target = found[i];
      bytes += target?.byteLength ?? 0;
      for (const { row, match } of some[i]!.referrers)
        if (target === undefined || !matches(key.to, target, match)) open.add(row);
    }
    size.note(some.length, bytes);
  }
}

/** The `_key` of a target. It is undefined if the target has to be searched for, and not a string if none can exist. */
function targetKeyOf({ to }: ForeignKey, match: Match): Value | undefined {
  for (const value of match.values()) if (value === noEqualValue) return null;
  return match.get('_key') ?? keyFrom(to, match);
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
    `no ${referencedColumn(key.spec)} in ${shownNameOf(key.to)}${scope} has the value of ${shownNameOf(key.from)}.${key.spec.column}`,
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
  for (const name of match.keys())
    if (hasSeveralForms(findColumn(collection.columns, name))) return undefined;
  return keyOfPrimaryKey(values as Value[], shardKeyPosition(collection));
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
  const columns = columnsAt(key, 'from');
  if (!canBeReferenced(columns, values)) return;
  if (after !== undefined && equalValues(valuesAt(key, 'to', after), values)) return;
  const declared = after === undefined ? spec.onDelete : spec.onUpdate;
  const action = declared ?? 'restrict';
  const limit = action === 'restrict' ? 1 : undefined;
  const match = matchOf(key, 'to', before);
  const referring = await findMatching(transaction, from, match, limit);
  const isSet = (_: unknown, i: number): boolean =>
    after !== undefined || spec.deleteSets?.includes(i) !== false;
  const isRemoval = action === 'cascade' && after === undefined;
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
    throw violation(key, `entities of ${shownNameOf(from)} still refer to it by ${spec.column}`);
  }
  const hasCode = runsCode(from) || runsCode(key.root);
  if (!hasCode && action !== 'set default')
    return await writeReferrers(transaction, cascadeOf(key, isRemoval ? undefined : patch), [
      referring,
    ]);
  for (const [i, uuid] of referring.entries()) {
    if (i > 0 && action === 'set default') patch = await makePatch();
    if (hasCode) {
      const row = await transaction.reader(from).get(uuid);
      if (row === undefined || !matches(from, row, match)) throw alreadyModified();
    }
    await writeReferrer(transaction, cascadeOf(key, isRemoval ? undefined : patch), uuid);
  }
}

function cascadeOf({ from, root }: ForeignKey, patch: ValueObject | undefined): Cascade {
  const options = { mergeObjects: false, isCascaded: true, keepsGenerated: true, root };
  return { table: from, patch, options };
}

/**
 * Like `releaseTarget` for many removed rows, but key by key. Returns false before it writes anything, unless each key either
 * cascades, sets nulls, or has no referring row. An error, or a default, would depend on the order of the rows.
 */
async function tryReleaseTargets(
  transaction: Transaction,
  keys: readonly ForeignKey[],
  removed: RowBatches,
  isExclusive: boolean,
): Promise<boolean> {
  const acting = keys.filter(
    ({ spec }) => spec.onDelete === 'cascade' || spec.onDelete === 'set null',
  );
  for (const key of keys.filter((each) => !acting.includes(each)))
    for await (const uuids of findReferrers(transaction, key, removed, isExclusive))
      if (uuids.length > 0) return false;
  for (const key of acting) {
    const { onDelete, deleteSets } = key.spec;
    const nulls = makeObject();
    for (const [i, name] of columnsAt(key, 'from').entries())
      if (deleteSets?.includes(i) !== false) nulls[name] = null;
    const cascade = cascadeOf(key, onDelete === 'cascade' ? undefined : nulls);
    await writeReferrers(
      transaction,
      cascade,
      findReferrers(transaction, key, removed, isExclusive),
    );
  }
  return true;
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

function violation(key: ForeignKey, why: string): Error {
  return themisError('FOREIGN_KEY_VIOLATION', {
    message: `foreign key ${shownNameOf(key.from)}.${key.spec.column} → ${shownNameOf(key.to)}.${referencedColumn(key.spec)}: ${why}`,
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
