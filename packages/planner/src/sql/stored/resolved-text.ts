import type { CollectionInfo } from '@themisdb/catalog';
import { userTypeOf, type pg } from '@themisdb/sql';
import type { SqlSchema } from '../context.ts';
import { Resolutions } from '../resolutions.ts';
import { columnNameOf, eachLocated, nodeAs, nodesAs, type ModifiedType } from '../tree.ts';
import { typeEntryNamed } from '../user-types.ts';
import type { SourceTokens } from './source-tokens.ts';

/** Runs the binder, and returns what it has resolved in the statement itself. */
export function recordResolutions(
  schema: SqlSchema,
  bind: (schema: SqlSchema) => void,
): Resolutions {
  const resolutions = new Resolutions();
  const withoutLocations = <Tree>(tree: Tree): Tree => {
    eachLocated(tree, (node) => (node.location = undefined));
    return tree;
  };
  bind({
    ...schema,
    resolutions,
    parse: (text) => withoutLocations(schema.parse(text)),
    parseBody: (text) => withoutLocations(schema.parseBody(text)),
  });
  resolutions.complete();
  return resolutions;
}

/** A statement that is about to be stored. */
export interface ResolvedText {
  readonly tree: pg.Node;
  readonly source: SourceTokens;
  readonly resolutions: Resolutions;
  readonly schema: SqlSchema;
  /** Set for an expression over one row of its own table, whose columns it names directly, or else through OLD and NEW. */
  readonly own?: 'columns' | 'transition rows' | undefined;
  /** For the body of a function: its name and those of its input parameters. */
  readonly routine?:
    { readonly name: string; readonly parameters: readonly (string | undefined)[] } | undefined;
}

/** Calls `visit` for each object in a tree after its children, with the key that holds it and the types of the nodes around it. */
export function visitUpwards(
  tree: unknown,
  visit: (key: string, body: object, ancestors: readonly string[]) => void,
  ancestors: string[] = [],
): void {
  for (const [key, child] of Object.entries(tree as object) as [string, unknown][]) {
    // The modifiers of a type only look like columns.
    if (typeof child !== 'object' || child === null || key === 'typmods') continue;
    const isNode = /^[A-Z]/.test(key);
    if (isNode) ancestors.push(key);
    visitUpwards(child, visit, ancestors);
    if (isNode) ancestors.pop();
    visit(key, child, ancestors);
  }
}

/** Gives the steps of `(row).field` and `(row).*` the locations that the parser leaves out. */
export function locateFields(tree: pg.Node, source: SourceTokens): void {
  visitUpwards(tree, (key, body) => {
    if (key !== 'A_Indirection') return;
    const { arg, indirection = [] } = body as pg.A_Indirection;
    for (const [i, step] of indirection.entries()) {
      const field = nodeAs(step, 'String') ?? nodeAs(step, 'A_Star');
      if (field === undefined) continue;
      let at = source.spanOf([arg, indirection.slice(0, i)]).last;
      if (i === 0 || 'A_Indices' in indirection[i - 1]!)
        while (
          at < source.tokens.length &&
          !(/^[)\]$]/.test(source.word(at)) && source.word(at + 1) === '.')
        )
          at++;
      Object.assign(field, { location: source.locations[at + 2] });
    }
  });
}

/** The result columns in a select list or RETURNING that take their names from their expressions, with their tokens. */
export function unlabeledIn(
  list: readonly pg.Node[],
  source: SourceTokens,
): { name: string; first: number; last: number }[] {
  return nodesAs(list, 'ResTarget').flatMap(({ name: label, val, location = -1 }) => {
    const steps = nodeAs(val, 'ColumnRef')?.fields ?? nodeAs(val, 'A_Indirection')?.indirection;
    const name =
      label === undefined && location >= 0 && !nodeAs(steps?.at(-1), 'A_Star')
        ? columnNameOf(val!)
        : undefined;
    const first = source.at(location);
    return name === undefined ? [] : { name, first, last: source.expressionEnd(first, val) };
  });
}

/** The entry that defines a type or the type of its elements, unless that is built in. */
export function entryOfType(
  { type, domain }: Pick<ModifiedType, 'type' | 'domain'>,
  { catalog, namespace }: SqlSchema,
): CollectionInfo | undefined {
  const name = domain ?? userTypeOf(type);
  return name && typeEntryNamed(name, catalog.reader?.whole ?? catalog, namespace);
}

/** The only call of an item of FROM, with the token before its alias. */
export function soleCallOf(
  { functions, is_rowsfrom, ordinality }: pg.RangeFunction,
  source: SourceTokens,
): { call: pg.FuncCall; last: number } | undefined {
  const call =
    is_rowsfrom === true ? undefined : nodeAs(nodeAs(functions![0], 'List')!.items![0], 'FuncCall');
  return (
    call && {
      call,
      last:
        source.closing(source.nameEnd(source.at(call.location!)) + 1) +
        (ordinality === true ? 2 : 0),
    }
  );
}
