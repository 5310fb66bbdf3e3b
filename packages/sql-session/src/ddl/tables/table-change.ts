import { equalValues, type Awaitable, type Value, type ValueObject } from '@themisdb/base';
import { withEncrypted, type Conversion } from '@themisdb/database';
import { sqlColumnType, storedFrom } from '@themisdb/models';
import {
  brokenBy,
  type CollectionInfo,
  type ColumnSpec,
  type DefinitionPart,
  type Dependent,
  dependentPartsOf,
  dependentsOfIndex,
  encryptionOf,
  type EncryptionSpec,
  type ForeignKeySpec,
  isSameColumnType,
  ownColumnsIn,
  partitionsOf,
  referrersOf,
  sqlNameOf,
} from '@themisdb/catalog';
import { defaultOfColumn, nextvalText, sqlTree, declaredColumn, castName } from '@themisdb/planner';
import { rowExpressionCompiler } from '@themisdb/query';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import {
  columnPairsOf,
  findColumn,
  isUniqueOn,
  type WriteOrigin,
  referencesTo,
} from '@themisdb/storage';
import { columnOfAttribute } from '@themisdb/protocol';
import { foreignKeyName } from '../../system-catalog/names/relations.ts';
import { mustKeepPolicies } from '../access/policies.ts';
import { optionsOf, type Ddl } from '../ddl-context.ts';
import { dependedOn, ownedSequences, ownersOf, cannotAlter } from '../dependencies.ts';
import { dropForeignKeys, dropOrphans } from '../drop.ts';
import { adoptSequence } from '../access/owners.ts';
import { compileColumn } from './draft-compiler.ts';
import { failBuild } from './failed-build.ts';
import { defineSequence } from '../sequences/sequence-options.ts';
import { changeSequence } from '../sequences/sequence-statements.ts';
import { encryptionOption } from './json-options.ts';
import { checkedOptions, withoutOption } from './options.ts';
import { checkByQuery, checkExclusions } from './row-checks.ts';
import { addShardKey, finishShardKey, prepareForShardKey, takeShardKey } from './shard-keys.ts';
import {
  columnOfType,
  type DraftIndex,
  draftOf,
  type TableDraft,
  uniqueIndexesOf,
} from './table-draft.ts';
import { changeProperty } from './table-properties.ts';
import { isWidening } from './widening.ts';
import { current, forPartitions, inherit, setBound } from './partition-draft.ts';
import { boundCheck } from './partition-bounds.ts';
import { mustBeComparable } from './foreign-key.ts';

const { itemsOf, nodeAs, nodesAs } = sqlTree;

/** Creates the sequences that the new columns of a draft need. */
export async function createSequencesOf({
  ddl,
  schema,
  sequences,
  old,
}: TableDraft): Promise<void> {
  for (const [name, sequence] of sequences) {
    await ddl.pause();
    const created = await ddl.create({ schema, name }, { sql: { kind: 'sequence', sequence } });
    if (old !== undefined) await adoptSequence(created, old, ddl);
  }
}

function withoutInputs(compute: () => Awaitable<Value>): Conversion {
  return { reads: [], compute };
}

/** One atomic change of a table, which the store carries out as a migration. */
export class TableChange {
  readonly draft: TableDraft;
  readonly #old: CollectionInfo;
  readonly #conversions = new Map<string, Conversion>();
  /** The old columns whose values may change or go. */
  readonly #changed = new Set<string>();
  readonly #dropped: string[] = [];
  /** The new columns that have one value in all existing rows. */
  readonly #constants = new Map<string, Conversion>();
  /** The options for the sequences of identity columns, by the name of the sequence. */
  readonly #sequenceOptions = new Map<string, readonly pg.Node[]>();
  renamed: Record<string, string> = {};
  /** Whether the statement names the table with ONLY. */
  isOnly: boolean = false;
  /** Whether the table is a partition that follows a change of its parent. */
  isInherited: boolean = false;
  /** Whether the statement does nothing but validate constraints. */
  isValidation: boolean = false;
  /** The columns that the statement encrypts. */
  encrypted: EncryptionSpec | undefined;
  /** The old columns that go with CASCADE, which applies only to its own command. */
  readonly #cascadingColumns = new Set<string>();
  /** The indexes that go, each with whether that happens with CASCADE. */
  readonly #droppedIndexes = new Map<DraftIndex, boolean>();
  readonly #droppedConstraints: string[] = [];
  readonly commands: pg.AlterTableCmd[] = [];
  /** The columns whose values are converted to another type. */
  readonly #retyped = new Set<string>();
  /** The columns that get another type, whether or not their values change. */
  readonly #redeclared = new Set<string>();

  constructor(old: CollectionInfo, ddl: Ddl) {
    this.#old = old;
    this.draft = draftOf(old, ddl);
  }

  apply(command: pg.AlterTableCmd): void {
    const { draft } = this;
    const { subtype, def, missing_ok, behavior } = command;
    const name = command.name!;
    this.commands.push(command);
    const cascades = behavior === 'DROP_CASCADE';
    switch (subtype) {
      case 'AT_AddColumn':
        return this.#addColumn(nodeAs(def, 'ColumnDef')!, missing_ok === true);
      case 'AT_DropColumn':
        if (missing_ok === true && !draft.hasColumn(name))
          return draft.ddl.notice(
            `column "${name}" of relation "${draft.name}" does not exist, skipping`,
          );
        return this.#dropping(cascades, () => this.#dropColumn(name, cascades));
      case 'AT_ColumnDefault':
        return draft.setDefault(name, def);
      case 'AT_SetNotNull':
        return draft.change(name, { notNull: true });
      case 'AT_DropNotNull':
        if (draft.primaryKey?.columns.includes(draft.column(name).name))
          throw sqlError('42P16', `column "${name}" is in a primary key`);
        if (draft.column(name).sql?.identity !== undefined)
          throw sqlError(
            '42601',
            `column "${name}" of relation "${draft.name}" is an identity column`,
          );
        return draft.change(name, { notNull: undefined });
      case 'AT_AlterColumnType':
        return this.#setType(name, nodeAs(def, 'ColumnDef')!);
      case 'AT_AddConstraint':
        return draft.addConstraint(nodeAs(def, 'Constraint')!);
      case 'AT_DropConstraint':
        return this.#dropping(cascades, () => this.#dropConstraint(name, missing_ok === true));
      case 'AT_AddIdentity':
        if (
          draft.column(name).notNull !== true ||
          (draft.column(name).sql?.expression ?? draft.column(name).sql?.identity) !== undefined
        )
          throw sqlError(
            '55000',
            `column "${name}" of relation "${draft.name}" must be declared NOT NULL, and have no default, before identity can be added`,
          );
        return draft.addIdentity(name, nodeAs(def, 'Constraint')!);
      case 'AT_DropIdentity':
        if (draft.column(name).sql?.identity !== undefined)
          return draft.change(name, {}, { identity: undefined, sequence: undefined });
        if (missing_ok !== true)
          throw sqlError(
            '55000',
            `column "${name}" of relation "${draft.name}" is not an identity column`,
          );
        return;
      case 'AT_DropExpression':
        if (draft.column(name).generated !== undefined)
          return draft.change(name, { generated: undefined }, { expression: undefined });
        if (missing_ok === true) return;
        throw sqlError(
          '55000',
          `column "${name}" of relation "${draft.name}" is not a stored generated column`,
        );
      case 'AT_SetIdentity':
        return this.#setIdentity(name, itemsOf(def));
      case 'AT_SetRelOptions':
        return changeProperty(draft, takeShardKey(draft, this.#takeEncryption(command)));
      default:
        return changeProperty(draft, command);
    }
  }

  /** Applies the encryption of SET (…), and returns the command without it. */
  #takeEncryption(command: pg.AlterTableCmd): pg.AlterTableCmd {
    const added = encryptionOption(checkedOptions(itemsOf(command.def), 'table'));
    if (added === undefined) return command;
    this.encrypt(added);
    return withoutOption(command, 'encryption');
  }

  encrypt(added: EncryptionSpec): void {
    this.draft.encryption = withEncrypted(this.draft.encryption, added);
    this.encrypted = withEncrypted(this.encrypted, added);
  }

  /** The triggers and generated columns that read a column of their own table. */
  #readersOf(column: string): Dependent[] {
    const { properties, columns } = this.draft;
    const dependent = (kind: DefinitionPart['kind'], name: string): Dependent => ({
      entry: this.#old,
      part: { kind, name, texts: [], copies: [] },
    });
    return [
      ...(properties.triggers ?? [])
        .filter((each) =>
          [...(each.columns ?? []), ...ownColumnsIn(each.condition)].includes(column),
        )
        .map(({ name }) => dependent('trigger', name)),
      ...columns
        .filter(({ sql }) => ownColumnsIn(sql?.expression).includes(column))
        .map(({ name }) => dependent('column', name)),
    ];
  }

  /** Notes the indexes that a command removes. */
  #dropping(cascades: boolean, drop: () => void): void {
    const before = this.draft.indexes;
    drop();
    for (const index of before)
      if (!this.draft.indexes.includes(index)) this.#droppedIndexes.set(index, cascades);
  }

  dropIndex(name: string, cascades: boolean): void {
    const { draft } = this;
    this.#dropping(cascades, () => {
      draft.indexes = draft.indexes.filter((each) => each.name !== name);
    });
  }

  #dropColumn(name: string, cascades: boolean): void {
    const { draft } = this;
    if (cascades) this.#cascadingColumns.add(draft.column(name).name);
    if (findColumn(this.#old.columns, name) !== undefined)
      this.#dropped.push(draft.column(name).name);
    for (const reader of this.#readersOf(name)) {
      if (!cascades) throw dependedOn(`column ${name} of table ${draft.name}`, reader, draft.ddl);
      this.dropPart(reader.part);
    }
    draft.dropColumn(name);
  }

  /** Drops a part that depends on a dropped object, unless it has gone with an earlier one. */
  dropPart({ kind, name }: DefinitionPart): void {
    const { draft } = this;
    const isOther = (each: { readonly name: string }): boolean => each.name !== name;
    if (kind === 'constraint') draft.checks = draft.checks.filter(isOther);
    if (kind === 'index') this.dropIndex(name, true);
    if (kind === 'trigger')
      draft.properties = {
        ...draft.properties,
        triggers: draft.properties.triggers?.filter(isOther),
      };
    if (kind === 'default' && draft.hasColumn(name)) draft.setDefault(name, undefined);
    if (kind === 'column' && draft.hasColumn(name))
      this.apply({
        subtype: 'AT_DropColumn',
        name: columnOfAttribute(name),
        behavior: 'DROP_CASCADE',
        missing_ok: true,
      });
  }

  /** Gives each value of a column a new one. */
  convert(name: string, conversion: Conversion): void {
    this.#conversions.set(name, conversion);
    this.#changed.add(name);
  }

  #setIdentity(name: string, options: readonly pg.Node[]): void {
    const { draft } = this;
    const { identity, sequence } = draft.column(name).sql ?? {};
    if (identity === undefined)
      throw sqlError(
        '55000',
        `column "${name}" of relation "${draft.name}" is not an identity column`,
      );
    const when = optionsOf(options).get('generated');
    // The parser gives the code of the letter in `pg_attribute.attidentity`.
    if (when !== undefined)
      draft.change(
        name,
        {},
        { identity: String.fromCharCode(Number(when)) === 'a' ? 'always' : 'by default' },
      );
    if (nodesAs(options, 'DefElem').some(({ defname }) => defname !== 'generated'))
      this.#addSequenceOptions(sequence!, options);
  }

  #addSequenceOptions(sequence: string, options: readonly pg.Node[]): void {
    const { sequences } = this.draft;
    if (sequences.has(sequence))
      return void sequences.set(
        sequence,
        defineSequence(options, undefined, sequences.get(sequence)),
      );
    this.#sequenceOptions.set(sequence, [
      ...(this.#sequenceOptions.get(sequence) ?? []),
      ...options,
    ]);
  }

  #addColumn(definition: pg.ColumnDef, mayExist: boolean): void {
    const { draft } = this;
    const { ddl } = draft;
    const name = definition.colname!;
    if (mayExist && draft.hasColumn(name))
      return ddl.notice(
        `column "${name}" of relation "${draft.name}" already exists, skipping`,
        '42701',
      );
    for (const constraint of draft.addColumn(definition)) draft.addConstraint(constraint, name);
    const column = draft.column(name);
    const [{ sequence }, expression] = [column.sql!, defaultOfColumn(column)];
    if (column.generated !== undefined) return;
    // Existing rows get the default of this command, even if a later one sets another.
    if ((sequence ?? expression) === undefined)
      return void this.#constants.set(
        column.name,
        withoutInputs(() => null),
      );
    const {
      text,
      constant,
      isVolatile = true,
    } = sequence === undefined
      ? draft.compile(expression!, { kind: 'DEFAULT expression', column })
      : {};
    if (constant !== undefined)
      return void this.#constants.set(
        column.name,
        withoutInputs(() => constant),
      );
    const values = isVolatile ? this.#conversions : this.#constants;
    if (text !== undefined) return void values.set(column.name, this.#evaluator(text));
    // Only a session can compute this default.
    const { type } = sqlColumnType(column);
    const query = ddl.parseStored(
      `SELECT (${sequence === undefined ? ddl.names.print(expression!) : nextvalText(sequence, draft.schema)})::${castName(type)}`,
    );
    values.set(
      column.name,
      withoutInputs(async () => {
        // A volatile default is computed while the rows are copied.
        if (!isVolatile) await ddl.session.schemaTransaction?.schema!.switchNow();
        const value = (await ddl.run(query)).rows[0]![0]!;
        return value === null ? null : storedFrom(value, column);
      }),
    );
  }

  #setType(name: string, { typeName, collClause, raw_default: using }: pg.ColumnDef): void {
    const { draft } = this;
    const before = draft.column(name);
    if (this.#redeclared.has(before.name))
      throw sqlError('0A000', `cannot alter type of column "${name}" twice`);
    if (before.generated !== undefined && using !== undefined)
      throw sqlError('42611', 'cannot specify USING when altering type of generated column');
    const { precision, scale, type, sql } = columnOfType(
      name,
      sqlTree.resolveTypeName(typeName!, draft.ddl.names),
      collClause && { clause: collClause, names: this.draft.ddl.schema },
    );
    draft.change(name, { type, precision, scale }, sql);
    if (!isSameColumnType(before, draft.column(name))) {
      const [reader] = this.#readersOf(name);
      if (reader !== undefined)
        throw cannotAlter(`the type of column "${name}"`, reader, draft.ddl);
      this.#redeclared.add(before.name);
    } else if (!this.#isPlainCast(using, name)) {
      const reader = this.#readersOf(name).find(({ part }) => part.kind === 'column');
      if (reader !== undefined)
        throw cannotAlter(`the type of column "${name}"`, reader, draft.ddl);
    }
    if (
      before.sql?.identity !== undefined &&
      !/^int\d$/.test(sqlColumnType(draft.column(name)).type.name)
    )
      throw sqlError('22023', 'identity column type must be smallint, integer, or bigint');
    // The sequence of an identity column has the type of that column.
    if (before.sql?.identity !== undefined)
      this.#addSequenceOptions(before.sql.sequence!, [
        { DefElem: { defname: 'as', arg: { TypeName: typeName! } } },
      ]);
    if (before.sql === undefined && before.default !== undefined)
      draft.change(name, { default: undefined });
    const isGenerated = before.generated !== undefined;
    // A column that was declared over HTTP is computed again.
    if (isGenerated && before.sql?.expression === undefined)
      return void this.#changed.add(before.name);
    const old = this.#old.columns!;
    const isKept =
      !isGenerated && findColumn(old, name) !== undefined && !this.#conversions.has(before.name);
    if (isKept && isWidening(before, draft.column(name)) && this.#isPlainCast(using, name)) return;
    const value = using ?? { ColumnRef: { fields: [{ String: { sval: name } }] } };
    const { text, isVolatile } = draft.compile(
      value,
      { kind: 'transform expression', column: draft.column(name) },
      old,
    );
    if (text === undefined)
      throw unsupported(
        'a function of the session in USING',
        'Change the type first, and then update the rows.',
      );
    const convert = { ...this.#evaluator(text), isStable: !isVolatile };
    this.#conversions.set(before.name, isGenerated ? this.#asGenerated(name, convert) : convert);
    this.#changed.add(before.name);
    this.#retyped.add(before.name);
  }

  /** Many writes compute a generated column again, so a converted value would not last unless it is the computed one. */
  #asGenerated(name: string, convert: Conversion): Conversion {
    const generate = this.#evaluator(compileColumn(this.draft, this.draft.column(name)).generated!);
    const compute = async (row: ValueObject): Promise<Value> => {
      const value = await convert.compute(row);
      if (equalValues(value, await generate.compute(row))) return value;
      throw unsupported(
        `a type in which the stored values of the generated column "${name}" differ from its expression`,
        'Drop the column, and add it again.',
      );
    };
    return { ...convert, reads: [...convert.reads, ...generate.reads], compute };
  }

  /** Whether USING is absent, or only casts the column to its new type, as migration tools write it. */
  #isPlainCast(using: pg.Node | undefined, name: string): boolean {
    if (using === undefined) return true;
    const cast = nodeAs(using, 'TypeCast');
    if (sqlTree.namesOf(nodeAs(cast?.arg ?? using, 'ColumnRef')?.fields).join() !== name)
      return false;
    const wanted = sqlColumnType(this.draft.column(name));
    const { type, typmod } = cast
      ? sqlTree.resolveTypeName(cast.typeName!, this.draft.ddl.names)
      : wanted;
    return type === wanted.type && typmod === wanted.typmod;
  }

  #evaluator(text: string): Conversion {
    const evaluate = rowExpressionCompiler(this.draft.ddl.session.database.env)(
      text,
      this.#old.columns!,
    );
    const origin = this.#origin;
    return {
      reads: evaluate.attributes,
      compute: (row) => evaluate(row, { units: 0, bytes: 0 }, origin),
    };
  }

  get #origin(): WriteOrigin {
    const { names, schema } = this.draft.ddl;
    return { writer: { principal: { type: 'user', name: names.userName } }, clock: schema.context };
  }

  #dropConstraint(name: string, mayBeMissing: boolean): void {
    const { draft } = this;
    const count = (): number =>
      draft.checks.length + draft.indexes.length + draft.foreignKeys.length;
    const before = count();
    draft.checks = draft.checks.filter((each) => each.name !== name);
    draft.indexes = draft.indexes.filter(
      (each) => each.name !== name || each.constraint === undefined,
    );
    draft.foreignKeys = draft.foreignKeys.filter((key) => foreignKeyName(draft.name, key) !== name);
    if (count() < before) return void this.#droppedConstraints.push(name);
    const message = `constraint "${name}" of relation "${draft.name}" does not exist`;
    if (!mayBeMissing) throw sqlError('42704', message);
    draft.ddl.notice(`${message}, skipping`);
  }

  /** @param checksDependents False if the caller takes care of partitions, foreign keys and other dependents. */
  async commit(checksDependents: boolean = true): Promise<void> {
    const { draft } = this;
    const { ddl } = draft;
    const old = this.#old;
    const sequences = ownedSequences(old, ddl);
    await createSequencesOf(draft);
    if (checksDependents) await this.releaseDependents();
    if (this.#redeclared.size > 0) draft.rebind(this.#redeclared);
    const { columns, foreignKeys, sql } = await draft.finish();
    if (checksDependents) await this.#releaseForeignKeys({ ...old, columns, sql });
    const keyOf = ({ primaryKey }: CollectionInfo['sql'] = {}): string | undefined =>
      primaryKey?.columns.map((name) => this.renamed[name] ?? name).join();
    const isRekeyed = sql.primaryKey !== undefined && keyOf(sql) !== keyOf(old.sql);
    const missingValues = new Map<string, Value>();
    for (const [name, constant] of this.#constants)
      missingValues.set(name, await constant.compute({}));
    const conversions = [...this.#conversions].filter(([name]) =>
      columns.some((column) => column.name === name),
    );
    const shardKey = old.shardKey === undefined ? draft.shardKey : undefined;
    const addIndexes =
      shardKey === undefined ? [] : await prepareForShardKey(draft, sql, this.#changed);
    const referring = await this.#suspendReferences(columns);
    if (this.encrypted !== undefined)
      mustKeepPolicies({ ...old, encryption: withEncrypted(old.encryption, this.encrypted) }, ddl);
    const altering = ddl.collections.alter(old.name, {
      dropColumns: this.#dropped,
      renameColumns: this.renamed,
      columns,
      foreignKeys,
      encryption: this.encrypted,
      sql: {
        definition: sql,
        changedColumns: [...this.#changed, ...(isRekeyed ? ['_key'] : [])],
        missingValues,
        conversions: new Map(conversions),
        origin: this.#origin,
        shardKey,
        addIndexes,
        isValidation: this.isValidation,
      },
    });
    await altering.catch((error: unknown) => failBuild(error, { ...old, columns, sql }));
    for (const [from, to] of draft.renamedParts)
      await ddl.keepOid(old, ['index', 'constraint'], from, to);
    await this.#renewOids();
    for (const table of referring)
      await ddl.collections.alter(table.name, {
        foreignKeys: table.foreignKeys!,
        ...(table.sql && { sql: { definition: table.sql } }),
      });
    for (const sequence of sequences) {
      const options = this.#sequenceOptions.get(sqlNameOf(sequence));
      if (options !== undefined) await changeSequence(sequence, options, ddl);
    }
    if (sql.partitioning !== undefined && checksDependents) await changePartitions(old, this);
    if (checksDependents) await this.#releaseSequences(sequences);
    await dropOrphans(sequences, ddl);
    const affected = { changed: this.#changed, dropped: this.#dropped };
    if (checksDependents) await checkByQuery(draft, affected, columns, sql);
    if (Object.keys(this.renamed).length === 0) await checkExclusions(draft, affected, sql);
    if (shardKey !== undefined && !this.isInherited) await finishShardKey(draft);
  }

  /** A constraint that the statement has dropped and added again is a new object. Storage numbers the parts that lack an oid. */
  async #renewOids(): Promise<void> {
    const { ddl } = this.draft;
    const parts = this.#droppedConstraints
      .filter((name) => this.draft.hasConstraint(name))
      .flatMap((name) => [
        `constraint:${name}`,
        ...([...this.#droppedIndexes.keys()].some((index) => index.name === name)
          ? [`index:${name}`]
          : []),
      ]);
    if (parts.length === 0) return;
    const table = ddl.current(this.#old)!;
    const kept = Object.entries(table.partOids ?? {}).filter(([part]) => !parts.includes(part));
    await ddl.session.schema.alterCollection(table, { partOids: Object.fromEntries(kept) });
  }

  /** Checks the users of the sequences that go with their columns, and with CASCADE drops them. */
  async #releaseSequences(sequences: readonly CollectionInfo[]): Promise<void> {
    const { ddl } = this.draft;
    for (const sequence of sequences.filter((each) => ownersOf(each, ddl).length === 0)) {
      const dependents = ddl.dependentsOf(sequence);
      const owner = this.#old.columns!.find(({ sql }) => sql?.sequence === sqlNameOf(sequence))!;
      if (dependents.length > 0 && !this.#cascadingColumns.has(owner.name))
        throw dependedOn(ddl.shown(sequence), dependents[0]!, ddl);
      await ddl.cascades.dropDependents(dependents, ddl);
    }
  }

  /** Drops the foreign keys to converted columns, and returns their tables. Adding the keys again validates them. */
  async #suspendReferences(columns: readonly ColumnSpec[]): Promise<Set<CollectionInfo>> {
    const { ddl } = this.draft;
    const tables = new Set<CollectionInfo>();
    if (this.#retyped.size === 0) return tables;
    for (const { from, key } of referencesTo(ddl.session.schema.catalog(), this.#old))
      for (const { column, references } of columnPairsOf(key)) {
        const to = findColumn(columns, references);
        if (
          from.id === this.#old.id ||
          key.name === undefined ||
          to === undefined ||
          !this.#retyped.has(references)
        )
          continue;
        mustBeComparable(key.name, findColumn(from.columns, column)!, declaredColumn(to));
        await dropForeignKeys(from, ({ name }) => name === key.name, ddl);
        tables.add(from);
      }
    return tables;
  }

  /** Refuses a change that breaks a definition, or with CASCADE drops that definition. @throws 2BP01, 0A000 */
  async releaseDependents(): Promise<void> {
    const { ddl, name, columns } = this.draft;
    const old = this.#old;
    const catalog = ddl.session.schema.catalog();
    const [oldKey, keyCascades] =
      [...this.#droppedIndexes].find(([{ constraint }]) => constraint === 'primary') ?? [];
    const dropsKey = oldKey !== undefined;
    const nameAfter = (column: string): string | undefined =>
      this.#dropped.includes(column)
        ? undefined
        : Object.hasOwn(this.renamed, column)
          ? this.renamed[column]
          : column;
    const broken = brokenBy(old, { columns, nameAfter, dropsKey }, catalog);
    for (const each of broken) {
      const column = columnOfAttribute(each.column ?? '');
      if (each.reason === 'changed type')
        throw cannotAlter(`the type of column "${column}"`, each, ddl);
      if (each.reason === 'changed shape') throw cannotAlter(`the columns of "${name}"`, each, ddl);
      if (!(each.reason === 'dropped key' ? keyCascades : this.#cascadingColumns.has(each.column!)))
        throw dependedOn(
          `${each.reason === 'dropped key' ? `constraint ${oldKey!.name} on` : `column ${column} of`} table ${name}`,
          each,
          ddl,
        );
    }
    const dependents: Dependent[] = [...broken];
    for (const [index, cascades] of this.#droppedIndexes)
      for (const each of dependentsOfIndex(old, index.name, catalog)) {
        const what = index.constraint
          ? `constraint ${index.name} on table ${name}`
          : `index ${index.name}`;
        if (!cascades) throw dependedOn(what, each, ddl);
        dependents.push(each);
      }
    const isInDraft = ({ entry, part }: Dependent): boolean =>
      entry.id === old.id && part.kind !== 'policy';
    const others = dependents.filter((each) => !isInDraft(each));
    for (const { part } of dependents.filter(isInDraft)) this.dropPart(part);
    await ddl.cascades.dropDependents(others, ddl);
    // The cascade can come back to this table, for example through a function that a constraint calls.
    const left = dependentPartsOf(ddl.current(old)!);
    for (const part of others.length === 0 ? [] : dependentPartsOf(old))
      if (!left.some((each) => each.kind === part.kind && each.name === part.name))
        this.dropPart(part);
  }

  /** Checks the foreign keys that refer to the table, and with CASCADE drops those that the change breaks. */
  async #releaseForeignKeys(after: CollectionInfo): Promise<void> {
    const { ddl, name } = this.draft;
    const old = this.#old;
    const what =
      this.#dropped.length > 0
        ? `column ${columnOfAttribute(this.#dropped[0]!)} of table ${name}`
        : `a constraint of table ${name}`;
    const kept = (index: CollectionInfo['indexes'][number]): boolean =>
      !old.sql?.indexes?.some(({ fields }) => fields.join() === index.fields.join()) ||
      after.sql!.indexes!.some(
        ({ fields, isEnforcing }) => isEnforcing && fields.join() === index.fields.join(),
      );
    // A primary key that is extended by a new shard key leaves its foreign keys to a new unique constraint.
    const indexes =
      this.draft.shardKey === old.shardKey
        ? old.indexes.filter(kept)
        : [...old.indexes.filter(kept), ...uniqueIndexesOf(after.sql!.indexes!)];
    const isBroken = (key: ForeignKeySpec): boolean => {
      const columns = columnPairsOf(key).map(({ references }) => references);
      if (
        key.references.collection !== old.name ||
        columns[0] === '_key' ||
        // The change is refused with a better reason.
        columns.some((each) => encryptionOf(this.draft, each) !== undefined) ||
        Object.keys(this.renamed).length > 0
      )
        return false;
      return !isUniqueOn({ sql: after.sql, indexes }, columns, old.shardKey);
    };
    const tables = referrersOf(ddl.session.schema.catalog(), old).filter(
      (other) => other.id !== old.id && other.foreignKeys?.some(isBroken),
    );
    const cascades = (key: ForeignKeySpec): boolean => {
      const columns = columnPairsOf(key).map(({ references }) => references);
      const isOfKey = ({ column }: DraftIndex['keys'][number]): boolean =>
        columns.some((each) => columnOfAttribute(each) === column);
      return (
        columns.some((each) => this.#cascadingColumns.has(each)) ||
        [...this.#droppedIndexes].some(
          ([{ keys }, isCascading]) => isCascading && keys.every(isOfKey),
        )
      );
    };
    const dependent = tables.find(
      ({ foreignKeys }) => !foreignKeys!.filter(isBroken).every(cascades),
    );
    if (dependent !== undefined) throw dependedOn(what, dependent, ddl);
    for (const table of tables) await dropForeignKeys(table, isBroken, ddl);
  }
}

/** Passes a change of a partitioned table on to its partitions. */
async function changePartitions(before: CollectionInfo, change: TableChange): Promise<void> {
  const { ddl, sequences } = change.draft;
  const parent = current(before.name, ddl);
  for (const { table, bound } of partitionsOf(parent, ddl.session.catalog)) {
    await ddl.pause();
    if (sequences.size > 0 && change.commands.some(({ subtype }) => subtype === 'AT_AddColumn'))
      throw unsupported(
        'adding a serial or identity column to a table with partitions',
        'Create a sequence, and use DEFAULT nextval(…).',
      );
    const own = new TableChange(table, ddl);
    own.isInherited = true;
    own.isValidation = change.isValidation;
    if (parent.shardKey !== undefined && before.shardKey === undefined)
      addShardKey(own.draft, parent.shardKey);
    if (change.encrypted !== undefined) own.encrypt(change.encrypted);
    if (!change.isOnly) for (const command of forPartitions(change.commands)) own.apply(command);
    inherit(own.draft, parent, before, change.isOnly);
    setBound(own.draft, boundCheck(bound, parent, ddl));
    await own.commit();
  }
}
