// Spells a stored text with the names that its objects have now. The result has the original meaning under any search path.
import {
  columnIdsOf,
  entryWithOid,
  sqlNameOf,
  sqlSchemaOf,
  type Binding,
  type BoundSql,
  type Catalog,
  type CollectionInfo,
  type ColumnId,
  type StoredRange,
  type StoredSql,
  oidsIn,
  oidOfPart,
} from '@themisdb/catalog';
import { qualifiedName, quoteIdentifier, quoteLiteral, type pg } from '@themisdb/sql';
import { tableColumns } from '../collection-table.ts';
import { markStored, nodeAs, nodesAs, overloadMark } from '../tree.ts';

export interface StoredNames {
  readonly catalog: Catalog;
  readonly namespace: string;
}

/**
 * - `exact` is for the binder. It qualifies each function of a user by its oid; see `markStored`.
 * - `plain` has names instead, without `public`, and is only for display.
 */
type Style = 'exact' | 'plain';

/** No schema can have this name. It qualifies the objects that a restore of a single table has not found. */
const missingSchema = 'pg_missing';

interface Printed {
  readonly text: string; /** The entries from which it was made. */
  readonly entries: readonly (readonly [oid: number, CollectionInfo | undefined])[];
}

/** Policies and triggers print their conditions for each row. */
const printed = new WeakMap<BoundSql, Printed>();

export function printStored(stored: StoredSql, names: StoredNames, style: Style = 'exact'): string {
  if (typeof stored === 'string') return stored;
  if (style !== 'exact') return new Printer(stored, names, style).print();
  const find = (oid: number): CollectionInfo | undefined =>
    entryWithOid(names.catalog, names.namespace, oid);
  const known = printed.get(stored);
  if (known?.entries.every(([oid, entry]) => find(oid) === entry) === true) return known.text;
  const text = new Printer(stored, names, style).print();
  printed.set(stored, {
    text,
    entries: Array.from(new Set(oidsIn(stored)), (oid) => [oid, find(oid)]),
  });
  return text;
}

interface ParsingNames extends StoredNames {
  parse(text: string): pg.Node;
}

export function storedStatement(stored: StoredSql, names: ParsingNames): pg.Node {
  return markStored(names.parse(printStored(stored, names)));
}

export function storedExpression(stored: StoredSql, names: ParsingNames): pg.Node {
  const select = nodeAs(
    storedStatement(`SELECT ${printStored(stored, names)}`, names),
    'SelectStmt',
  )!;
  return nodesAs(select.targetList, 'ResTarget')[0]!.val!;
}

export interface IdentifiedColumn {
  readonly id: ColumnId;
  readonly name: string;
  readonly isHidden: boolean;
}

/** The columns of `tableColumns`, with their ids. */
export function identifiedColumns(entry: CollectionInfo): IdentifiedColumn[] {
  if (entry.sql?.kind === 'sequence') return [];
  const ids = columnIdsOf(entry.layout);
  return tableColumns(entry).map(({ name, attribute, isHidden = false }) => ({
    id: ids.get(attribute) ?? attribute,
    name,
    isHidden,
  }));
}

interface PrintedColumn extends IdentifiedColumn {
  readonly alias: string;
}

class Printer {
  readonly #stored: BoundSql;
  readonly #ranges: readonly StoredRange[];
  readonly #names: StoredNames;
  readonly #style: Style;
  readonly #columns = new Map<StoredRange, readonly PrintedColumn[]>();
  /** The written names in whose place another has been printed. */
  readonly #replaced = new Set<string>();

  constructor(stored: BoundSql, names: StoredNames, style: Style) {
    this.#stored = stored;
    this.#ranges = stored.ranges ?? [];
    this.#names = names;
    this.#style = style;
  }

  print(): string {
    return this.#stored.parts
      .map((part) => (typeof part === 'string' ? part : this.#binding(part)))
      .join('');
  }

  #binding(binding: Binding): string {
    switch (binding.kind) {
      case 'relation':
      case 'type':
      case 'routine':
      case 'collation':
        return this.#object(binding);
      case 'object literal':
        return this.#style === 'plain' || this.#entry(binding.oid) === undefined
          ? this.#object(binding).replaceAll("'", "''")
          : String(binding.oid + binding.offset);
      case 'relation literal': {
        const entry = this.#entry(binding.oid);
        const schema = entry === undefined ? missingSchema : sqlSchemaOf(entry);
        return quoteLiteral(`${schema}.${this.#nameOf(binding)}`);
      }
      case 'constraint': {
        const table = this.#entry(binding.oid);
        const index = table?.sql?.indexes?.find(
          ({ name }) => oidOfPart(table, `constraint:${name}`) === binding.oid + binding.offset,
        );
        return quoteIdentifier(index?.name ?? binding.name);
      }
      case 'enum literal':
        return quoteLiteral(binding.text);
      case 'alias':
        return this.#aliasClause(this.#ranges[binding.range]!);
      case 'qualifier':
        return this.#qualifier(this.#ranges[binding.range]!);
      case 'column': {
        const { range, id, name } = binding;
        const column = this.#columnsOf(this.#ranges[range]!).find((each) => each.id === id);
        return this.#identifier(
          column?.alias ?? (typeof id === 'string' ? id : `missing column ${name}`),
          name,
        );
      }
      case 'row end': {
        const range = this.#ranges[binding.range]!;
        const added = this.#columnsOf(range).filter(
          ({ id, isHidden }) => !isHidden && !range.uses.includes(id),
        );
        return ', NULL'.repeat(added.length);
      }
      case 'own column':
      case 'own table':
        return quoteIdentifier(binding.name);
      case 'label':
        return this.#replaced.has(binding.name) ? ` AS ${quoteIdentifier(binding.name)}` : '';
    }
  }

  #identifier(name: string, written: string): string {
    if (name !== written) this.#replaced.add(written);
    return quoteIdentifier(name);
  }

  #entry(oid: number): CollectionInfo | undefined {
    return entryWithOid(this.#names.catalog, this.#names.namespace, oid);
  }

  #nameOf({ oid, name }: { readonly oid: number; readonly name: string }): string {
    const entry = this.#entry(oid);
    return entry === undefined
      ? name
      : ((entry.sql?.routine ?? entry.sql?.collation)?.name ?? sqlNameOf(entry));
  }

  #object(binding: Extract<Binding, { oid: number; name: string }>): string {
    const entry = this.#entry(binding.oid);
    if (entry === undefined) return qualifiedName(binding.name, missingSchema);
    const name = this.#identifier(this.#nameOf(binding), binding.name);
    const schema =
      binding.kind === 'routine' && this.#style === 'exact'
        ? overloadMark + binding.oid
        : sqlSchemaOf(entry);
    return this.#style === 'plain' && schema === 'public'
      ? name
      : `${quoteIdentifier(schema)}.${name}`;
  }

  /** A renamed table goes by its old name if another item has the new one. */
  #aliasOf(range: StoredRange): string {
    if (range.alias !== undefined) return range.alias;
    const name = this.#nameOf(range);
    if (name === range.name || range.role === 'policy') return name;
    const isTaken =
      this.#isAlias(name) ||
      this.#ranges.some((other) => other.oid !== range.oid && this.#nameOf(other) === name);
    return isTaken ? range.name : name;
  }

  #isAlias(name: string): boolean {
    return this.#stored.aliases?.includes(name) === true;
  }

  /** The table of a policy cannot have an alias, but its schema tells it from the items of a subquery. */
  #qualifier(range: StoredRange): string {
    const alias = this.#aliasOf(range);
    const name = this.#identifier(alias, range.alias ?? range.name);
    const entry =
      range.role === 'policy' && this.#isAlias(alias) ? this.#entry(range.oid) : undefined;
    return entry === undefined ? name : `${quoteIdentifier(sqlSchemaOf(entry))}.${name}`;
  }

  #aliasClause(range: StoredRange): string {
    const { role, hasList = false, ordinality } = range;
    const alias = this.#aliasOf(range);
    const columns: Pick<PrintedColumn, 'name' | 'alias'>[] = this.#columnsOf(range).filter(
      ({ isHidden }) => !isHidden,
    );
    if (ordinality !== undefined) columns.push({ name: 'ordinality', alias: ordinality });
    const needsList = hasList || columns.some((each) => each.alias !== each.name);
    const list = (needsList ? columns : []).map((each) => quoteIdentifier(each.alias)).join(', ');
    if (list === '' && range.alias === undefined && alias === this.#nameOf(range)) return '';
    return `${role === 'target' ? ' AS' : ''} ${quoteIdentifier(alias)}${list && `(${list})`}`;
  }

  #columnsOf(range: StoredRange): readonly PrintedColumn[] {
    if (this.#columns.has(range)) return this.#columns.get(range)!;
    const entry = this.#entry(range.oid);
    const columns = entry === undefined ? [] : identifiedColumns(entry);
    const aliases = new Map(range.columnAliases);
    const reserved = new Set(range.role === 'from' ? this.#stored.reserved : []);
    const freeName = (name: string): string => {
      for (let n = 1; ; n++) {
        // An identifier has at most 63 bytes.
        const free = `${Array.from(name).slice(0, 14).join('')}_${n}`;
        if (reserved.has(free) || columns.some((each) => each.name === free)) continue;
        reserved.add(free);
        return free;
      }
    };
    const result = columns.map(({ id, name, isHidden }) => ({
      id,
      name,
      isHidden,
      alias: aliases.get(id) ?? (reserved.has(name) && !isHidden ? freeName(name) : name),
    }));
    this.#columns.set(range, result);
    return result;
  }
}
