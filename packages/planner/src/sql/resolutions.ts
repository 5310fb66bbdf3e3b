// What the binder has resolved in a statement, for storing or printing it.
import type { Value } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { SqlType } from '@themisdb/sql';
import { locationsIn, type ModifiedType } from './tree.ts';

/** An item of FROM, or the target of a write, whose columns are those of an entry of the catalog. */
export interface ResolvedRange {
  readonly entry: CollectionInfo;
  readonly role: 'from' | 'target' | 'policy';
  /** The names in the statement, after all aliases. */
  readonly name: string;
  readonly columnNames: readonly string[];
  /** The positions of the columns that are used without a name of their own in the text. */
  readonly uses: Set<number>;
  usesKey?: true;
}

/** The parts of the scope's `Column` and `Table` that matter here. */
export interface SourcedColumn {
  readonly name: string;
  readonly isHidden?: boolean | undefined;
  /** Set only while the resolutions are recorded. */
  source?: { readonly range: ResolvedRange; readonly position: number } | undefined;
}

export interface SourcedTable {
  readonly name: string;
  readonly columns: readonly SourcedColumn[];
  /** Set only while the resolutions are recorded. */
  range?: ResolvedRange | undefined;
}

export interface ResolvedColumn {
  readonly column: SourcedColumn;
  readonly table: SourcedTable | undefined;
}

/** The meaning of the nodes that begin at one location. */
export interface Resolution {
  readonly range?: ResolvedRange;
  /** `isShadowed` tells that an inner item has the name of its table. */
  readonly column?: ResolvedColumn & { readonly isShadowed: boolean };
  /** A whole row, or the table in `table.*` or FOR UPDATE OF. */
  readonly table?: SourcedTable | undefined;
  readonly star?: readonly ResolvedColumn[];
  readonly isVariable?: boolean;
  readonly type?: ModifiedType;
  /** A function of a user, with the types to which its arguments are converted. */
  readonly call?: {
    readonly entry: CollectionInfo;
    readonly casts: readonly (ModifiedType | undefined)[];
  };
  readonly literal?: { readonly type: SqlType; readonly value: Value };
  /** The table that a string names. */
  readonly named?: CollectionInfo;
  /** The type of the row from which a field is selected. */
  readonly fieldOf?: SqlType;
  /** The composite type to which a record is converted. */
  readonly rowType?: SqlType;
}

export class Resolutions {
  readonly ranges: ResolvedRange[] = [];
  /** The composite types whose attributes become columns in ROWS FROM, which has only one list of aliases for all. */
  readonly frozenTypes: Set<CollectionInfo> = new Set();
  /** By their items of FROM. */
  readonly functionTables: Map<object, SourcedTable> = new Map();
  /** The columns that each join compares by USING or NATURAL. */
  readonly joins: Map<object, readonly string[]> = new Map();
  readonly #byLocation = new Map<number, Resolution>();
  /** By scope and fingerprint. */
  readonly #equalTrees = new Map<object, Map<string, Set<unknown>>>();

  at(location: number | undefined): Resolution {
    return this.#byLocation.get(location ?? -1) ?? {};
  }

  /** The trees of the views and functions that are expanded have no locations. */
  note(location: number | undefined, resolution: Resolution): void {
    if (location !== undefined && location >= 0)
      this.#byLocation.set(location, { ...this.at(location), ...resolution });
  }

  /** Ties the columns of a table to those of an entry. An item that is bound again keeps its range. */
  noteRange(
    location: number | undefined,
    entry: CollectionInfo,
    table: SourcedTable,
    role: ResolvedRange['role'],
  ): void {
    if (location === undefined) return;
    if (this.at(location).range === undefined) {
      this.ranges.push({
        entry,
        role,
        name: table.name,
        columnNames: table.columns.map(({ name }) => name),
        uses: new Set(),
      });
      this.note(location, { range: this.ranges.at(-1)! });
    }
    const range = this.at(location).range!;
    table.range = range;
    for (const [position, column] of table.columns.entries()) column.source = { range, position };
  }

  /** The binder visits only one of several equal expressions, such as those of GROUP BY and of the select list. */
  noteFingerprint(scope: object, print: string, tree: unknown): void {
    if (!this.#equalTrees.has(scope)) this.#equalTrees.set(scope, new Map());
    const byPrint = this.#equalTrees.get(scope)!;
    byPrint.set(print, (byPrint.get(print) ?? new Set()).add(tree));
  }

  /** Gives the expressions that were not visited the meaning of their equals. Call it after binding. */
  complete(): void {
    const groups = [...this.#equalTrees.values()]
      .flatMap((byPrint) => [...byPrint.values()])
      .filter(({ size }) => size > 1)
      .map((trees) => [...trees].map(locationsIn).filter(({ length }) => length > 0))
      .filter(({ length }) => length > 1);
    // An expression comes after those that it contains.
    for (const lists of groups.sort((a, b) => a[0]!.length - b[0]!.length))
      for (let i = 0; i < lists[0]!.length; i++) {
        const all = lists.reduce<Resolution>(
          (sum, list) => Object.assign(sum, this.at(list[i])),
          {},
        );
        for (const list of lists) this.note(list[i], { ...all, ...this.at(list[i]) });
      }
  }
}

export function noteUse({ source }: SourcedColumn): void {
  source?.range.uses.add(source.position);
}
