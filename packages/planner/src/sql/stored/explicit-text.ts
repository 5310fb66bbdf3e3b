// Spells out the shorthands whose meaning depends on the catalog, as PostgreSQL shows them in a definition.
import {
  formatType,
  qualifiedName,
  quoteIdentifier,
  readsWithModifier,
  userTypeOf,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import type { ResolvedColumn } from '../resolutions.ts';
import { locationOf, namesOf, nodeAs, itemsOf, type ModifiedType } from '../tree.ts';
import {
  entryOfType,
  soleCallOf,
  unlabeledIn,
  visitUpwards,
  type ResolvedText,
} from './resolved-text.ts';
import type { Edit } from './source-tokens.ts';

/** The name of a type in a cast, which does not depend on the search path. */
export function castName(type: SqlType): string {
  const own = userTypeOf(type);
  return own === undefined
    ? formatType(type, -1)
    : qualifiedName(own.name, own.schema) + (type.element ? '[]' : '');
}

/** The name of the type as which a string is read when it is assigned to `target`. */
export function literalCastName(target: ModifiedType): string {
  const { type, typmod, domain } = target;
  if (!readsWithModifier(target)) return castName(type);
  return domain?.isArray === true
    ? `${qualifiedName(domain.name, domain.schema)}[]`
    : formatType(type, typmod);
}

/** Returns no edits once the text is explicit. */
export function explicitEdits(text: ResolvedText): readonly Edit[] {
  const expander = new Expander(text);
  visitUpwards(text.tree, (key, body, ancestors) => expander.visit(key, body, ancestors.at(-1)));
  return expander.edits;
}

/** Whether each column of a star has a name of its own. */
function canBeListed(star: readonly ResolvedColumn[]): boolean {
  const names = new Set(star.map(({ column, table }) => qualifiedName(column.name, table?.name)));
  const isAmbiguous = (own: ResolvedColumn): boolean =>
    own.table === undefined &&
    star.some((other) => other !== own && other.column.name === own.column.name);
  return star.length > 0 && names.size === star.length && !star.some(isAmbiguous);
}

class Expander {
  readonly edits: Edit[] = [];
  readonly #text: ResolvedText;
  /** The names that an edit removes, which result columns may have to keep. */
  readonly #removed: { readonly at: number; readonly name: string }[] = [];

  constructor(text: ResolvedText) {
    this.#text = text;
  }

  visit(key: string, body: object, parent: string | undefined): void {
    if (key === 'ColumnRef' && this.#text.own !== 'transition rows') this.#columnRef(body, parent);
    else if (key === 'A_Indirection') this.#indirection(body);
    else if (key === 'FuncCall') this.#call(body);
    else if (key === 'RangeFunction') this.#functionAlias(body);
    else if (key === 'JoinExpr') this.#naturalJoin(body);
    else if (key === 'SelectStmt' || key === 'larg' || key === 'rarg') this.#tableCommand(body);
    else if ((key === 'targetList' || key === 'exprs') && this.#removed.length > 0)
      for (const { name, first, last } of unlabeledIn(body as pg.Node[], this.#text.source))
        if (this.#removed.some((each) => each.name === name && each.at >= first && each.at <= last))
          this.#insert(last, ` AS ${quoteIdentifier(name)}`);
  }

  #replace(first: number, last: number, text: string): void {
    this.edits.push(this.#text.source.replace<never>(first, last, text));
  }

  #insert(after: number, text: string): void {
    this.edits.push(this.#text.source.append<never>(after, after, text));
  }

  /** `TABLE name` has a star without a location. */
  #tableCommand({ targetList, fromClause }: pg.SelectStmt): void {
    const { source } = this.#text;
    if (nodeAs(targetList?.[0], 'ResTarget')?.location !== -1) return;
    let at = source.spanOf(fromClause).first - 1;
    while (at > 0 && source.word(at) !== 'table') at--;
    this.#replace(at, at, 'SELECT * FROM');
  }

  #columnRef({ fields, location = -1 }: pg.ColumnRef, parent: string | undefined): void {
    const { source, resolutions, routine } = this.#text;
    const { star, table, isVariable } = resolutions.at(location);
    const names = namesOf(fields);
    const first = source.at(location);
    // A new column would take precedence over a parameter or a whole row of its name.
    const canBeHidden = resolutions.ranges.length > 0 || this.#text.own !== undefined;
    if (isVariable === true) {
      if (names.length === 1 && !canBeHidden) return;
      const at = Number(
        names.length > 1 && names[0] === routine!.name && routine!.parameters.includes(names[1]),
      );
      this.#replace(first, first + 2 * at, `$${routine!.parameters.indexOf(names[at]) + 1}`);
      this.#removed.push({ at: first, name: names[at]! });
    } else if (star !== undefined) {
      if (canBeListed(star))
        this.#replace(
          first,
          source.nameEnd(first),
          star.map((each) => qualifiedName(each.column.name, each.table?.name)).join(', '),
        );
    } else if (table !== undefined && names.length === 1 && canBeHidden) {
      const row = `${quoteIdentifier(table.name)}.*`;
      // In these lists, a star would stand for the columns.
      const isInList = /^(ResTarget|RowExpr|MinMaxExpr|List)$/.test(parent ?? '');
      this.#replace(first, first, isInList ? `COALESCE(${row})` : row);
      if (isInList) this.#removed.push({ at: first, name: table.name });
    }
  }

  #indirection(row: pg.A_Indirection): void {
    const { source, resolutions } = this.#text;
    const { table } = resolutions.at(nodeAs(row.arg, 'ColumnRef')?.location);
    const step = row.indirection![0]!;
    if (table?.range === undefined || !('String' in step)) return this.#rowStar(row);
    // A field of a table's row is its column.
    const first = source.at(locationOf(row.arg!)!);
    const last = source.at(locationOf(step)!);
    this.#replace(
      first,
      last,
      qualifiedName(step.String.sval!, table.name) +
        source.slice(source.nameEnd(first) + 1, last - 2),
    );
  }

  #rowStar(row: pg.A_Indirection): void {
    const { source, resolutions } = this.#text;
    const step = row.indirection!.at(-1)!;
    const type = 'A_Star' in step ? resolutions.at(locationOf(step)).fieldOf : undefined;
    if (type?.composite === undefined || type.fields!.length === 0) return;
    const last = source.at(locationOf(step)!);
    let { first } = source.spanOf(row);
    // The expression begins with the outermost parenthesis that is closed before the star.
    for (
      let at = first - 1;
      at >= 0 && /^(\(|select|values|distinct|all)$/.test(source.word(at));
      at--
    )
      if (source.word(at) === '(' && source.closing(at) < last) first = at;
    this.#replace(
      first,
      last,
      type
        .fields!.map(({ name }) => source.slice(first, last - 1) + quoteIdentifier(name))
        .join(', '),
    );
  }

  #call({ funcname, args = [], location }: pg.FuncCall): void {
    const { source, resolutions, schema } = this.#text;
    const { call, type } = resolutions.at(location);
    const first = source.at(location ?? -1);
    const opening = source.nameEnd(first) + 1;
    if (type !== undefined && entryOfType(type, schema) !== undefined) {
      const closing = source.closing(opening);
      this.#replace(first, opening - 1, 'CAST');
      this.#insert(closing - 1, ` AS ${source.slice(first, opening - 1)}`);
      this.#removed.push({ at: first, name: namesOf(funcname).at(-1)! });
    }
    // With exact types, a dump chooses the same overload among any others.
    let start = opening + 1;
    for (const [i, cast] of (call?.casts ?? []).entries()) {
      const arg = args[i]!;
      const last = source.expressionEnd(start, arg);
      if (/^(variadic|all)$/.test(source.word(start))) start++;
      if ('NamedArgExpr' in arg) start += 3;
      if (cast !== undefined) {
        const isAtom =
          start === last &&
          (source.tokens[start]!.kind === 'string' || source.word(start) === 'null');
        const at = source.tokens[start]!.start;
        if (!isAtom) this.edits.push({ start: at, end: at, parts: ['('] });
        this.#insert(
          last,
          `${isAtom ? '' : ')'}::${cast.domain ? qualifiedName(cast.domain.name, cast.domain.schema) + (cast.domain.isArray ? '[]' : '') : castName(cast.type)}`,
        );
      }
      start = last + 2;
    }
  }

  /** Without an alias, the item and its only column are named after the function. */
  #functionAlias(item: pg.RangeFunction): void {
    const { source, resolutions } = this.#text;
    if (item.is_rowsfrom === true) return this.#rowsFromAlias(item);
    const { call, last } = soleCallOf(item, source) ?? {};
    if (item.alias === undefined && resolutions.at(call?.location).call !== undefined)
      this.#insert(
        last! + Number(item.coldeflist !== undefined),
        ` ${quoteIdentifier(namesOf(call!.funcname).at(-1)!)}`,
      );
  }

  #rowsFromAlias(item: pg.RangeFunction): void {
    const { source, resolutions } = this.#text;
    const { name, columns = [] } = resolutions.functionTables.get(item) ?? {};
    const calls = item.functions!.map((each) => locationOf(itemsOf(each)[0]!));
    if (
      item.coldeflist !== undefined ||
      (item.alias?.colnames?.length ?? 0) === columns.length ||
      calls.every((each) => resolutions.at(each).call === undefined)
    )
      return;
    const after = source.closing(source.at(calls[0]!) - 1) + (item.ordinality === true ? 2 : 0);
    this.edits.push(
      source.append<never>(
        after,
        source.fromItemEnd(source.at(calls[0]!) - 1),
        ` ${quoteIdentifier(name!)}(${columns.map((each) => quoteIdentifier(each.name)).join(', ')})`,
      ),
    );
  }

  #naturalJoin(join: pg.JoinExpr): void {
    const { source, resolutions } = this.#text;
    const names = join.isNatural === true ? resolutions.joins.get(join) : undefined;
    if (names === undefined) return;
    let at = source.spanOf(join.larg).last + 1;
    while (at < source.tokens.length && source.keyword(at) !== 'natural') at++;
    this.edits.push(source.append(at - 1, at));
    while (at < source.tokens.length && source.word(at) !== 'join') at++;
    this.#insert(
      source.fromItemEnd(at + 1),
      names.length === 0 ? ' ON true' : ` USING (${names.map(quoteIdentifier).join(', ')})`,
    );
  }
}
