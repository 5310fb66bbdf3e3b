// Full-text search. `@@` and `ts_rank` become the calls that AQL's FULLTEXT() becomes, so the same index serves them.

import type { Value } from '@themisdb/base';
import { types, unsupported, type pg } from '@themisdb/sql';
import { asAccess } from '../plan/attribute-access.ts';
import type { Expression } from '../plan/expression.ts';
import { coerce, mustBe } from './coerce.ts';
import { bind, mustNodes, type BindContext, type Site } from './context.ts';
import { namesOf, nodeAs } from './tree.ts';
import {
  aqlCall,
  binary,
  form,
  isNull,
  joined,
  literal,
  objectOf,
  typed,
  variable,
  type SearchedText,
  type Typed,
} from './typed.ts';

const locales: Readonly<Record<string, string>> = {
  dutch: 'nl',
  english: 'en',
  finnish: 'fi',
  french: 'fr',
  german: 'de',
  italian: 'it',
  norwegian: 'no',
  portuguese: 'pt',
  russian: 'ru',
  spanish: 'es',
  swedish: 'sv',
};
const simpleAnalyzer: Value = {
  type: 'text',
  properties: { locale: 'en', stemming: false, accent: true },
};
const weights: Readonly<Record<string, number>> = { A: 1, B: 0.4, C: 0.2, D: 0.1 };

/** The name of the configuration that uses an analyzer. */
export function textSearchConfigOf(analyzer: Value): string {
  return Object.keys(locales).find((name) => analyzer === `text_${locales[name]}`) ?? 'simple';
}

/** Removes a cast to regconfig, which is text here. */
function withoutCast(node: pg.Node): pg.Node {
  const { arg, typeName } = nodeAs(node, 'TypeCast') ?? {};
  return namesOf(typeName?.names).at(-1) === 'regconfig' ? arg! : node;
}

function analyzerOf(node: pg.Node | undefined): Value {
  const given = node === undefined ? 'english' : nodeAs(withoutCast(node), 'A_Const')?.sval?.sval;
  const name = given?.replace('pg_catalog.', '') ?? '';
  if (name === 'simple') return simpleAnalyzer;
  if (Object.hasOwn(locales, name)) return `text_${locales[name]}`;
  throw unsupported(
    'this text search configuration',
    `Write one of these as a literal: simple, ${Object.keys(locales).join(', ')}.`,
  );
}

/** Splits `a || ' ' || b` into its texts. Returns undefined if the expression can join two words into one. */
function partsOf(node: pg.Node): pg.Node[] | undefined {
  const operands = (each: pg.Node): pg.Node[] => {
    const { name, lexpr, rexpr } = nodeAs(each, 'A_Expr') ?? {};
    return namesOf(name).join() === '||' ? [...operands(lexpr!), ...operands(rexpr!)] : [each];
  };
  const all = operands(node);
  const isSeparated = all.every((each, i) => i % 2 === 0 || /^\s+$/.test(stringOf(each) ?? ''));
  return isSeparated ? all.filter((_, i) => i % 2 === 0) : undefined;
}

function stringOf(node: pg.Node | undefined): string | undefined {
  const { sval } = nodeAs(nodeAs(node, 'TypeCast')?.arg ?? node, 'A_Const') ?? {};
  return sval && (sval.sval ?? '');
}

function bindVector([first, second]: readonly pg.Node[], site: Site): Typed {
  const analyzer = analyzerOf(second && first);
  const node = second ?? first!;
  const operands: Typed[] = [];
  const required: Expression[] = [];
  const searched = (partsOf(node) ?? [node]).map((part): SearchedText => {
    const { args = [] } = nodeAs(part, 'CoalesceExpr') ?? {};
    const isOptional = args.length === 2 && stringOf(args[1]) === '';
    const given = bind(isOptional ? args[0]! : part, site);
    if (given.type === types.json || given.type === types.jsonb)
      throw unsupported(
        'to_tsvector() of a JSON document',
        "Search one attribute, as in doc->>'body'.",
      );
    const value = mustBe(types.text, given, 'to_tsvector', site.context);
    const text = value.textOf ?? value.expression;
    operands.push(value);
    if (value.isNullable && !isOptional) required.push(isNull(text, false));
    return { text, analyzer, boost: 1 };
  });
  // The value itself only tells whether the vector is null.
  const expression =
    required.length === 0
      ? literal(true)
      : form('case', [joined('&&', required), literal(true), literal(null)]);
  return typed(expression, types.tsvector, operands, { searched, isNullable: required.length > 0 });
}

function searchedOf(vector: Typed): readonly SearchedText[] {
  if (vector.searched !== undefined) return vector.searched;
  throw unsupported(
    'this value of type tsvector',
    'Apply @@ and ts_rank() directly to the result of to_tsvector().',
    vector.location,
  );
}

function patternOf(query: Typed, context: BindContext): Expression {
  return objectOf([
    ['CLAUSES', form('clauses', [coerce(query, types.tsquery, context).expression])],
  ]);
}

/** Binds `@@`, and `||` of vectors. Returns undefined for other operators and types. */
export function bindSearchOperator(
  name: string,
  left: Typed,
  right: Typed,
  context: BindContext,
): Typed | undefined {
  if (left.type !== types.tsvector && right.type !== types.tsvector) return undefined;
  if (name === '||') {
    const searched = [...searchedOf(left), ...searchedOf(right)];
    const expression = form('=', [left.expression, right.expression]);
    return typed(expression, types.tsvector, [left, right], {
      searched,
      isNullable: left.isNullable || right.isNullable,
    });
  }
  if (name !== '@@') return undefined;
  const [vector, query] = left.type === types.tsvector ? [left, right] : [right, left];
  const pattern = patternOf(query, context);
  const searched = searchedOf(vector);
  const matches = aqlCall(
    'matches',
    ...searched.flatMap(({ text, analyzer }) => [text, pattern, literal(analyzer)]),
  );
  const isKnown = binary('&&', vector.expression, isNull(query.expression, false));
  const expression = form('case', [isKnown, matches, literal(null)]);
  // A single text that matches is not null.
  const whenTrue =
    vector.isNullable && searched.length > 1 ? binary('&&', matches, vector.expression) : matches;
  const truth = (wanted: boolean): Expression =>
    wanted ? whenTrue : binary('==', expression, literal(false));
  return typed(expression, types.bool, [vector, query], { truth });
}

function bindRank(vector: Typed, query: Typed, site: Site): Typed {
  const { context } = site;
  const searched = searchedOf(vector);
  const accesses = searched.map(({ text }) => asAccess(text));
  const collection = context.scans.get(accesses[0]?.variable ?? '');
  if (collection === undefined || accesses.some((each) => each?.variable !== accesses[0]!.variable))
    throw unsupported(
      'ts_rank() of a computed text',
      'A rank compares a row with its whole table: rank the columns of one table.',
      vector.location,
    );
  const pattern = patternOf(query, context);
  const counts = context.variable();
  const words = searched.map(({ analyzer }, i) => ({
    steps: accesses[i]!.steps,
    analyzer,
    pattern,
  }));
  mustNodes(site, 'ts_rank()', vector.location).push({
    type: 'count',
    id: context.id(),
    variable: counts,
    collection,
    words,
  });
  const score = aqlCall(
    'fulltext',
    variable(counts),
    ...searched.flatMap(({ text, analyzer, boost }) => [
      text,
      pattern,
      literal(analyzer),
      literal(boost),
    ]),
  );
  const rank = mustBe(
    types.float4,
    typed(score, types.float8, [], { isNullable: false }),
    'ts_rank',
    context,
  );
  return { ...rank, sortedBy: score };
}

/** Binds a call of a text search function, or returns undefined for any other function. */
export function bindSearchCall(name: string, call: pg.FuncCall, site: Site): Typed | undefined {
  const { args = [] } = call;
  if (name === 'to_tsvector' && (args.length === 1 || args.length === 2))
    return bindVector(args, site);
  if (name.endsWith('to_tsquery') && args.length === 2 && withoutCast(args[0]!) !== args[0])
    return bind({ FuncCall: { ...call, args: args.with(0, withoutCast(args[0]!)) } }, site);
  if (args.length !== 2) return undefined;
  if (name === 'ts_rank' || name === 'ts_rank_cd')
    return bindRank(bind(args[0]!, site), bind(args[1]!, site), site);
  const boost = name === 'setweight' ? weights[stringOf(args[1])?.toUpperCase() ?? ''] : undefined;
  if (boost === undefined) return undefined;
  const vector = bind(args[0]!, site);
  return { ...vector, searched: searchedOf(vector).map((each) => ({ ...each, boost })) };
}
