// Binds the SQL of a definition once, and replaces its names by what they mean. See docs/internals/definitions.md.
import { type Value, isThemisError, isArray } from '@themisdb/base';
import {
  oidOfCollection,
  oidOfPart,
  sqlNameOf,
  type Binding,
  type CollectionInfo,
  type ColumnId,
  type StoredRange,
  type StoredSql,
  oidRanges,
  byOwnedOid,
} from '@themisdb/catalog';
import {
  enumOf,
  qualifiedName,
  quoteIdentifier,
  quoteLiteral,
  sqlError,
  sqlstateOf,
  types,
  utcContext,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import type { SqlSchema } from '../context.ts';
import type { ResolvedRange, SourcedTable } from '../resolutions.ts';
import {
  columnNameOf,
  itemsOf,
  locationOf,
  markStored,
  namesOf,
  nodeAs,
  nodesAs,
} from '../tree.ts';
import { explicitEdits, castName } from './explicit-text.ts';
import { identifiedColumns, type IdentifiedColumn } from './print-stored.ts';
import {
  entryOfType,
  locateFields,
  recordResolutions,
  soleCallOf,
  unlabeledIn,
  visitUpwards,
  type ResolvedText,
} from './resolved-text.ts';
import { SourceTokens, type Edit } from './source-tokens.ts';
import { tableColumns } from '../collection-table.ts';
import { findCollation } from '../expressions/collations.ts';

export interface StoreOptions extends Pick<ResolvedText, 'schema' | 'own' | 'routine'> {
  /** Precedes an expression to make it a statement. It is not stored. */
  readonly prefix?: string;
  /** Whether the text comes from `printStored`, and not from a client. */
  readonly isPrinted?: boolean | undefined;
  /** Binds the statement as its later users do. */
  bind(tree: pg.Node, schema: SqlSchema, text: string): unknown;
}

/** The parser packs no long lists within EXPLAIN, so each literal keeps its location. */
const unpacked = 'EXPLAIN ';
/** Stars can multiply the length of a text. */
const growthMax = 256 * 1024;
const roundsMax = 20;

/**
 * Resolves a text with the search path, the settings and the privileges of `options.schema`.
 * @throws The errors of the binder, without locations.
 */
export function storeSql(given: string, options: StoreOptions): StoredSql {
  const prefix = unpacked + (options.prefix ?? '');
  let text = prefix + given;
  for (let round = 0; round < roundsMax && text.length < given.length + growthMax; round++) {
    const resolved = resolve(text, options);
    const edits = explicitEdits(resolved);
    if (edits.length === 0) return new Linker(resolved).link(prefix.length);
    text = resolved.source.apply(edits).join('');
  }
  throw sqlError('54001', 'the definition is too complex', {
    hint: 'Name the columns that it needs instead of *.',
  });
}

function resolve(text: string, options: StoreOptions): ResolvedText {
  const source = new SourceTokens(text);
  try {
    const tree = nodeAs(options.schema.parse(text), 'ExplainStmt')!.query!;
    if (options.isPrinted === true) markStored(tree);
    locateFields(tree, source);
    const resolutions = recordResolutions({ ...options.schema, isDefinition: true }, (schema) =>
      options.bind(tree, schema, text),
    );
    return { ...options, tree, source, resolutions };
  } catch (error) {
    if (!isThemisError(error) || error.details['location'] === undefined) throw error;
    throw sqlError(sqlstateOf(error), error.message, { ...error.details, location: undefined });
  }
}

interface RangeDraft extends Pick<StoredRange, 'role'> {
  readonly number: number;
  readonly entry: CollectionInfo;
  readonly columns: readonly IdentifiedColumn[];
  readonly resolved: ResolvedRange | undefined;
  readonly uses: Set<ColumnId>;
  clause?: Pick<StoredRange, 'alias' | 'hasList' | 'ordinality'>;
  needs?: StoredRange['needs'];
}

/** Whether the value of a literal can depend on the time zone, the date style or the time. */
function dependsOnSession(type: SqlType, text: string): boolean {
  const part = type.element ?? type.subtype;
  if (part !== undefined) return dependsOnSession(part, '');
  if (type.fields !== undefined)
    return type.fields.some((field) => dependsOnSession(field.type, ''));
  return (
    type.category === 'D' &&
    (type === types.timestamptz || type === types.timetz || !/^(\d{4}-|\d+:)/.test(text))
  );
}

/** Replaces the names of an explicit text by bindings. */
class Linker {
  readonly #text: ResolvedText;
  readonly #source: SourceTokens;
  readonly #edits: Edit<Binding>[] = [];
  readonly #ranges = new Map<object, RangeDraft>();
  readonly #aliases = new Set<string>();
  readonly #reserved = new Set<string>();
  /** The tokens that have names which can change. */
  readonly #renamable = new Map<string, number[]>();

  constructor(text: ResolvedText) {
    this.#text = text;
    this.#source = text.source;
  }

  link(start: number): StoredSql {
    visitUpwards(this.#text.tree, (key, body, ancestors) => this.#visit(key, body, ancestors));
    for (const entry of this.#text.resolutions.frozenTypes)
      this.#useAll(this.#range(entry), 'names');
    const parts = this.#source.apply(this.#edits, start);
    const ranges = [...this.#ranges.values()].map((range) => this.#finished(range));
    if (ranges.length > 0)
      return { parts, ranges, aliases: [...this.#aliases], reserved: [...this.#reserved] };
    return parts.every((part) => typeof part === 'string') ? parts.join('') : { parts };
  }

  #visit(key: string, body: object, ancestors: readonly string[]): void {
    const { rowType } = this.#text.resolutions.at((body as pg.RowExpr).location);
    if (rowType !== undefined && key !== 'ResTarget')
      this.#convertedRow(rowType, key === 'RowExpr' ? body : undefined);
    switch (key) {
      case 'RangeVar':
      case 'relation':
        return this.#relation(body);
      case 'RangeFunction':
        return this.#functionItem(body);
      case 'JoinExpr':
        return this.#join(body);
      case 'alias':
      case 'join_using_alias':
        return void this.#aliases.add((body as pg.Alias).aliasname!);
      case 'ColumnRef':
        return this.#text.own === undefined
          ? this.#columnRef(body, ancestors)
          : this.#ownColumn(body);
      case 'A_Indirection':
        return this.#fields(body);
      case 'FuncCall':
        return this.#call(body);
      case 'typeName':
        return this.#type(body);
      case 'CollateClause':
        return this.#collation(body);
      case 'A_Const':
        return this.#literal(body, ancestors.at(-1) === 'TypeCast');
      case 'InsertStmt':
      case 'UpdateStmt':
      case 'MergeStmt':
        return this.#assignments(body);
      case 'targetList':
      case 'exprs':
        return this.#labels(body as pg.Node[]);
    }
  }

  /** Replaces the qualified name at a location. */
  #replace(location: number, ...parts: readonly (string | Binding)[]): void {
    const first = this.#source.at(location);
    this.#replaceTokens(first, this.#source.nameEnd(first), ...parts);
  }

  #replaceTokens(first: number, last: number, ...parts: readonly (string | Binding)[]): void {
    this.#edits.push(this.#source.replace(first, last, ...parts));
    for (const part of parts)
      if (typeof part !== 'string' && 'name' in part) this.#noteRenamable(part.name, first);
  }

  #noteRenamable(name: string, at: number): void {
    if (this.#renamable.get(name)?.push(at) === undefined) this.#renamable.set(name, [at]);
  }

  #labels(list: readonly pg.Node[]): void {
    for (const { name, first, last } of unlabeledIn(list, this.#source))
      if (this.#renamable.get(name)?.some((at) => at >= first && at <= last) === true)
        this.#edits.push(this.#source.append(last, last, { kind: 'label', name }));
  }

  /** The range of an item, or that for all values of a type. */
  #range(of: ResolvedRange | CollectionInfo): RangeDraft {
    if (this.#ranges.has(of)) return this.#ranges.get(of)!;
    const resolved = 'entry' in of ? of : undefined;
    const entry = 'entry' in of ? of.entry : of;
    const columns = identifiedColumns(entry);
    const uses = new Set(
      [...(resolved?.uses ?? [])].flatMap((position) => columns[position]?.id ?? []),
    );
    this.#ranges.set(of, {
      number: this.#ranges.size,
      entry,
      role: resolved?.role ?? 'value',
      columns,
      resolved,
      uses,
    });
    return this.#ranges.get(of)!;
  }

  #finished({ entry, role, columns, resolved, uses, clause, needs }: RangeDraft): StoredRange {
    const columnAliases = (role === 'from' ? columns : []).flatMap(({ id, isHidden }, i) => {
      const name = resolved!.columnNames[i]!;
      return !isHidden && this.#reserved.has(name) ? [[id, name] as const] : [];
    });
    return {
      oid: oidOfCollection(entry),
      role,
      name: sqlNameOf(entry),
      ...clause,
      uses: [...uses],
      ...(columnAliases.length > 0 && { columnAliases }),
      ...(resolved?.usesKey && { usesKey: true }),
      ...(needs && { needs }),
    };
  }

  #useAll(range: RangeDraft, needs?: StoredRange['needs']): void {
    for (const { id, isHidden } of range.columns) if (!isHidden) range.uses.add(id);
    if (range.needs !== 'names') range.needs = needs ?? range.needs;
  }

  /** For a construct that SQL cannot spell once the columns of its tables have changed. */
  #freezeRangesIn(tree: unknown): void {
    visitUpwards(tree, (_, body) => {
      const { range } = this.#text.resolutions.at((body as pg.RangeVar).location);
      if (range !== undefined) this.#useAll(this.#range(range), 'names');
    });
  }

  #column(
    range: RangeDraft,
    name: string,
    position: number = range.columns.findIndex((each) => each.name === name),
  ): Binding {
    const id = range.columns[position]?.id ?? name;
    range.uses.add(id);
    return { kind: 'column', range: range.number, id, name };
  }

  #qualifier({ name, range }: SourcedTable): string | Binding {
    // EXCLUDED has the columns of the target, but a name of its own.
    return range?.name === name
      ? { kind: 'qualifier', range: this.#range(range).number }
      : quoteIdentifier(name);
  }

  #relation({ relname: name, alias, location }: pg.RangeVar): void {
    if (name === undefined) return;
    const source = this.#source;
    const { range, table } = this.#text.resolutions.at(location);
    if (table !== undefined) return this.#replace(location!, this.#qualifier(table));
    if (range?.role === 'policy') return;
    this.#aliases.add(alias?.aliasname ?? name);
    if (range === undefined) return;
    this.#replace(location!, { kind: 'relation', oid: oidOfCollection(range.entry), name });
    const first = source.at(location!);
    const last = source.nameEnd(first);
    const hasSuffix =
      source.word(last + 1) === '*' ||
      (source.word(first - 2) === 'only' && source.word(first - 1) === '(');
    this.#aliasClause(range, last + Number(hasSuffix), alias);
  }

  #aliasClause(
    resolved: ResolvedRange,
    after: number,
    alias: pg.Alias | undefined,
    more?: RangeDraft['clause'],
  ): void {
    const source = this.#source;
    const range = this.#range(resolved);
    let last = after;
    if (alias !== undefined) last += source.word(after + 1) === 'as' ? 2 : 1;
    range.clause = { ...(alias && { alias: alias.aliasname }), ...more };
    // The columns of a sequence never change.
    if (alias?.colnames !== undefined && range.columns.length > 0) {
      last = source.closing(last + 1);
      range.clause = { ...range.clause, hasList: true };
      for (const name of namesOf(alias.colnames)) this.#reserved.add(name);
    }
    this.#edits.push(source.append(after, last, { kind: 'alias', range: range.number }));
  }

  #functionItem(item: pg.RangeFunction): void {
    const { call, last } = soleCallOf(item, this.#source) ?? {};
    const { range } = this.#text.resolutions.at(call?.location);
    this.#aliases.add(item.alias?.aliasname ?? columnNameOf(itemsOf(item.functions![0])[0]!) ?? '');
    if (range === undefined) return;
    const ordinality = item.ordinality === true ? range.columnNames.at(-1) : undefined;
    if (ordinality !== undefined) this.#reserved.add(ordinality);
    this.#aliasClause(range, last!, item.alias, {
      alias: range.name,
      ...(ordinality && { ordinality }),
    });
  }

  #join(join: pg.JoinExpr): void {
    for (const name of namesOf(join.usingClause)) this.#reserved.add(name);
    if (join.alias?.colnames !== undefined) this.#freezeRangesIn(join);
  }

  #columnRef({ fields, location }: pg.ColumnRef, ancestors: readonly string[]): void {
    const { column: found, table: whole, star } = this.#text.resolutions.at(location);
    const name = namesOf(fields).at(-1)!;
    if (star?.length === 0) this.#freezeRangesIn(this.#text.tree);
    for (const { column } of star ?? [])
      if (column.source !== undefined) this.#useAll(this.#range(column.source.range), 'names');
    if (whole !== undefined) {
      // The row of a join has the columns of its tables.
      for (const { source } of whole.range === undefined ? whole.columns : [])
        if (source !== undefined) this.#useAll(this.#range(source.range), 'names');
      if (fields!.length === 1) return;
      this.#noteRenamable(whole.name, this.#source.at(location!));
      return this.#replace(location!, this.#qualifier(whole), '.*');
    }
    if (found === undefined) {
      // The name is that of a result column, which only ORDER BY prefers to the columns of the tables.
      if (star === undefined && ancestors.at(-1) !== 'SortBy') this.#reserved.add(name);
      return;
    }
    const { column, table, isShadowed } = found;
    const resolved = column.source?.range ?? table?.range;
    const range = resolved && this.#range(resolved);
    const isOrdinality =
      range !== undefined &&
      column.source !== undefined &&
      column.isHidden !== true &&
      range.columns[column.source.position]?.isHidden !== false;
    const part =
      range === undefined || isOrdinality
        ? quoteIdentifier(name)
        : this.#column(range, name, column.source?.position);
    if (range?.role === 'policy')
      return this.#replace(
        location!,
        ...(ancestors.includes('SubLink') ? [this.#qualifier(table!), '.'] : []),
        part,
      );
    if (table === undefined || isShadowed) {
      this.#reserved.add(name);
      if (range?.role === 'target' || fields!.length > 1) this.#freezeRangesIn(this.#text.tree);
      return;
    }
    if (table.range !== undefined)
      return this.#replace(location!, this.#qualifier(table), '.', part);
    // The alias of a join has the columns of all its tables.
    if (table.columns.some(({ source }) => source !== undefined)) this.#reserved.add(name);
    this.#replace(location!, qualifiedName(name, table.name));
  }

  #ownColumn({ fields, location }: pg.ColumnRef): void {
    const names = namesOf(fields);
    const isStar = 'A_Star' in fields!.at(-1)!;
    if (this.#text.own === 'columns') {
      if (isStar) this.#replace(location!, { kind: 'own table', name: names.at(-2)! }, '.*');
      else this.#replace(location!, { kind: 'own column', name: names.at(-1)! });
    } else if (names.length > 1 && !isStar) {
      const first = this.#source.at(location!);
      this.#replaceTokens(first, first + 2, `${names[0]}.`, {
        kind: 'own column',
        name: names[1]!,
      });
    }
  }

  /** The columns that a write names: in SET, in the list of INSERT, and in ON CONFLICT. */
  #assignments({
    relation,
    cols,
    targetList,
    onConflictClause,
    mergeWhenClauses,
  }: pg.InsertStmt & pg.UpdateStmt & pg.MergeStmt): void {
    const source = this.#source;
    const range = this.#range(this.#text.resolutions.at(relation!.location).range!);
    const lists = [
      cols,
      targetList,
      onConflictClause?.targetList,
      ...nodesAs(mergeWhenClauses, 'MergeWhenClause').map((each) => each.targetList),
    ];
    for (const { name, location, indirection } of lists.flatMap((list) =>
      nodesAs(list, 'ResTarget'),
    )) {
      const at = source.at(location!);
      this.#replaceTokens(at, at, this.#column(range, name!));
      if (indirection?.some((step) => 'String' in step) === true)
        this.#freezeType(
          tableColumns(range.entry).find((each) => each.name === name)?.type ?? types.jsonb,
          'names',
        );
    }
    if (onConflictClause !== undefined) this.#aliases.add('excluded');
    const { indexElems, conname, location = 0 } = onConflictClause?.infer ?? {};
    let at = source.at(location) + 1;
    const { oid, sql } = range.entry;
    if (
      conname !== undefined &&
      sql?.indexes?.some(({ name, constraint }) => constraint && name === conname) === true
    ) {
      const offset = oidOfPart(range.entry, `constraint:${conname}`) - oid;
      this.#replaceTokens(at + 1, at + 1, { kind: 'constraint', oid, offset, name: conname });
    }
    for (const { name } of nodesAs(indexElems, 'IndexElem')) {
      if (name !== undefined) this.#replaceTokens(at, at, this.#column(range, name));
      at = source.expressionEnd(at) + 2;
    }
  }

  #fields({ indirection = [] }: pg.A_Indirection): void {
    for (const step of indirection) {
      const type =
        'String' in step ? this.#text.resolutions.at(locationOf(step)).fieldOf : undefined;
      const entry = type && entryOfType({ type }, this.#text.schema);
      if (entry === undefined) continue;
      const at = this.#source.at(locationOf(step)!);
      this.#replaceTokens(at, at, this.#column(this.#range(entry), namesOf([step])[0]!));
    }
  }

  #convertedRow(type: SqlType, row: pg.RowExpr | undefined): void {
    const entry = entryOfType({ type }, this.#text.schema);
    if (row?.args === undefined || entry === undefined) return this.#freezeType(type, 'positions');
    const source = this.#source;
    const first = source.at(row.location!);
    const last = source.closing(first + Number(source.word(first) === 'row')) - 1;
    const range = this.#range(entry);
    this.#useAll(range);
    // The conversion reads the strings among the fields.
    for (const [i, field] of type.fields!.entries()) {
      const literal = nodeAs(row.args[i], 'A_Const');
      if (literal?.sval === undefined) {
        if (nodeAs(row.args[i], 'RowExpr') !== undefined)
          this.#convertedRow(field.type, nodeAs(row.args[i], 'RowExpr'));
      } else
        this.#typedLiteral(
          literal,
          field.type,
          field.type.input(literal.sval.sval ?? '', this.#text.schema.context),
        );
    }
    this.#edits.push(source.append(last, last, { kind: 'row end', range: range.number }));
  }

  #freezeType(type: SqlType, needs: StoredRange['needs']): void {
    const entry = entryOfType({ type }, this.#text.schema);
    if (entry !== undefined) this.#useAll(this.#range(entry), needs);
    for (const field of (type.element ?? type).fields ?? []) this.#freezeType(field.type, needs);
  }

  #call({ funcname, location }: pg.FuncCall): void {
    const { call } = this.#text.resolutions.at(location);
    const [name, qualifier = 'pg_catalog'] = namesOf(funcname).reverse() as [string, string?];
    if (call !== undefined)
      this.#replace(location!, { kind: 'routine', oid: oidOfCollection(call.entry), name });
    // The functions of extensions are built in, whichever schema their extension has.
    else if (qualifier !== 'pg_catalog' && qualifier !== 'information_schema')
      this.#replace(location!, quoteIdentifier(name));
  }

  #type({ names, location }: pg.TypeName): void {
    const { type } = this.#text.resolutions.at(location);
    const entry = type && entryOfType(type, this.#text.schema);
    if (entry === undefined) return;
    const name = namesOf(names).at(-1)!;
    // The name of an array type begins with an underscore.
    this.#replace(
      location!,
      { kind: 'type', oid: oidOfCollection(entry), name },
      name === sqlNameOf(entry) ? '' : '[]',
    );
  }

  #collation({ collname, location }: pg.CollateClause): void {
    const parts = namesOf(collname);
    const found = findCollation(parts, this.#text.schema);
    if (typeof found !== 'object') return;
    const first = this.#source.at(location!) + 1;
    this.#replaceTokens(first, this.#source.nameEnd(first), {
      kind: 'collation',
      oid: found.oid,
      name: parts.at(-1)!,
    });
  }

  #literal(node: pg.A_Const, isCast: boolean): void {
    const { literal, named } = this.#text.resolutions.at(node.location);
    if (named !== undefined)
      return this.#replace(node.location!, {
        kind: 'relation literal',
        oid: oidOfCollection(named),
        name: sqlNameOf(named),
      });
    if (literal !== undefined && node.sval !== undefined)
      this.#typedLiteral(node, literal.type, literal.value, isCast);
  }

  #typedLiteral({ sval, location }: pg.A_Const, type: SqlType, value: Value, isCast = false): void {
    const text = sval!.sval ?? '';
    const entry = enumOf(type) && entryOfType({ type }, this.#text.schema);
    if (entry !== undefined)
      return this.#replace(location!, {
        kind: 'enum literal',
        oid: oidOfCollection(entry),
        text,
        isArray: type.element !== undefined,
      });
    this.#freezeType(type, 'positions');
    if (dependsOnSession(type, text))
      this.#replace(location!, quoteLiteral(type.output(value, utcContext)));
    else if (/^_?reg(class|proc|type|namespace)/.test(type.name))
      this.#objectLiteral(location!, type, value, isCast);
  }

  /** The value is stored, with a cast by which a dump recognizes it. */
  #objectLiteral(location: number, type: SqlType, value: Value, isCast: boolean): void {
    const { catalog, namespace } = this.#text.schema;
    const partsOf = (oid: Value): (string | Binding)[] => {
      if (isArray(oid))
        return ['{', ...oid.flatMap((each, i) => [i === 0 ? '' : ',', ...partsOf(each)]), '}'];
      if (typeof oid !== 'number') return ['NULL'];
      const [entry] =
        oid < oidRanges.permanent.first
          ? []
          : (catalog.reader?.whole ?? catalog).lookup(namespace, byOwnedOid, oid);
      return [
        entry
          ? {
              kind: 'object literal',
              oid: entry.oid,
              name: sqlNameOf(entry),
              offset: oid - entry.oid,
            }
          : String(oid),
      ];
    };
    const parts = partsOf(value);
    if (parts.some((part) => typeof part !== 'string'))
      this.#replace(location, "'", ...parts, isCast ? "'" : `'::${castName(type)}`);
  }
}
