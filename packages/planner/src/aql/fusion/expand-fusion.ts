import {
  visit,
  type Clause,
  type Expression,
  type Filter,
  type For,
  type FunctionCall,
  type Let,
  type Limit,
  type Node,
  type Variable,
} from '@themisdb/aql';
import { isArray, isNumber, type Numeric, type Value } from '@themisdb/base';
import type { BindContext } from '../bind-context.ts';
import { mustBeConstant } from '../search/analyzer.ts';
import { call, list, literal } from '../../plan/search/search-term.ts';
import { misplacedFuse } from './misplaced-fuse.ts';
import { rankingOf, type NamedLoop } from './ranking.ts';

/**
 * Rewrites `FOR d IN c … LET score = FUSE(a, b) SORT score DESC LIMIT n` to a query without FUSE (hybrid search). Each
 * ranking becomes a top-k subquery with the same filters, so that it can use its own index. `fuse` merges the rankings,
 * and the entities are then read in the merged order.
 *
 *     LET ranking1 = (FOR d IN c … LET value = a FILTER value != null SORT value DESC LIMIT depth RETURN [d._id, value])
 *     LET ranking2 = (…)
 *     FOR fused IN fuse(options, ranking1, ranking2)
 *       FOR d IN c FILTER d._id == fused.id … LET score = fused.score LIMIT n
 *
 * A COLLECT may take the place of the SORT.
 */
export function expandFusion(clauses: readonly Clause[], context: BindContext): readonly Clause[] {
  const fusion = findFusion(clauses, context);
  if (fusion === undefined) return clauses;
  const { before, loop, between, named, limit, after, fuse } = fusion;
  const { span } = fuse;
  const options = readOptions(fuse, context);
  const depth =
    options.depth === undefined ? limit && depthFor(limit) : literal(options.depth, span);
  const rest = withSemiJoin(
    between.filter((clause) => clause !== named),
    fuse,
    context,
  );
  const names = options.rankings.map((_, i) => `#ranking${i + 1}`);
  const rankings = options.rankings.map((node, i): Let => {
    const value = rankingOf(node, { loop, between: rest, depth });
    return { type: 'Let', span, target: variable(names[i]!), value };
  });
  const fused = variable('#fused');
  const given = names.map((name) => reference(name));
  const source = call('fuse', span, [literal(options.settings, span), ...given]);
  const sameEntity: Filter = {
    type: 'Filter',
    span,
    condition: {
      type: 'Binary',
      span,
      operator: '==',
      left: member(reference(loop.target.name), '_id'),
      right: member(reference(fused.name), 'id'),
    },
  };
  const score = member(reference(fused.name), 'score');
  const byScore: Clause = {
    type: 'Sort',
    span,
    keys: [{ type: 'SortKey', span, expression: score, direction: 'DESC' }],
  };
  return [
    ...before,
    ...rankings,
    { type: 'For', span, target: fused, source, search: undefined, options: undefined },
    loop,
    sameEntity,
    ...between.map((clause) => (clause === named ? { ...named, value: score } : clause)),
    // The optimizer may reorder a join.
    ...(between.some(isLoop) ? [byScore] : []),
    ...after,
  ] satisfies readonly Clause[];

  function variable(name: string): Variable {
    return { type: 'Variable', span, name };
  }
  function reference(name: string): Expression {
    return { type: 'Reference', span, name };
  }
  function member(object: Expression, name: string): Expression {
    return { type: 'Member', span, object, name };
  }
}

interface Fusion {
  readonly before: readonly Clause[];
  readonly loop: NamedLoop;
  readonly between: readonly Clause[];
  /** The LET that names the score, if there is one. */
  readonly named: Let | undefined;
  /** The first LIMIT in `after`. */
  readonly limit: Limit | undefined;
  readonly after: readonly Clause[];
  readonly fuse: FunctionCall;
}

/** A call of FUSE, and the position of the first clause that needs the fused ranking. */
type Use = Pick<Fusion, 'fuse' | 'named' | 'after'> & { readonly at: number };

function sortedUse(clauses: readonly Clause[], context: BindContext): Use | undefined {
  const at = clauses.findIndex((clause) => clause.type === 'Sort');
  const sort = clauses[at];
  if (sort?.type !== 'Sort') return undefined;
  const { expression, direction } = sort.keys[0]!;
  const named = clauses
    .slice(0, at)
    .find((clause): clause is Let => clause.type === 'Let' && isNamed(expression, clause));
  const fuse = named?.value ?? expression;
  if (!isFuse(fuse)) return undefined;
  const after = clauses.slice(at + 1);
  if (sort.keys.length > 1 || direction !== 'DESC' || after[0]?.type !== 'Limit')
    throw misplacedFuse(fuse, context);
  return { fuse, named, at, after };
}

function groupedUse(clauses: readonly Clause[]): Use | undefined {
  const end = clauses.findIndex(({ type }) => type === 'Collect' || type === 'Sort');
  if (clauses[end]?.type !== 'Collect') return undefined;
  const named = clauses
    .slice(0, end)
    .find((clause): clause is Let => clause.type === 'Let' && isFuse(clause.value));
  if (named === undefined) return undefined;
  const start = clauses.indexOf(named);
  const at = clauses.findIndex(
    (clause, i) => i === end || (i > start && dependsOn(clause, [named])),
  );
  return { fuse: named.value as FunctionCall, named, at, after: clauses.slice(at) };
}

function findFusion(clauses: readonly Clause[], context: BindContext): Fusion | undefined {
  const use = groupedUse(clauses) ?? sortedUse(clauses, context);
  if (use === undefined) return undefined;
  const { fuse, named, at, after } = use;
  const first = clauses.findIndex(({ type }) => type !== 'Let');
  const body = clauses.slice(first, at);
  const used = namesIn(fuse, 'Reference');
  const loop =
    body.find((each) => each.type === 'For' && isNamedLoop(each) && used.has(each.target.name)) ??
    body[0];
  const between = body.filter((clause) => clause !== loop);
  // The ranked loop becomes the outermost one.
  if (loop !== undefined && dependsOn(loop, body.slice(0, body.indexOf(loop))))
    throw misplacedFuse(fuse, context);
  const limit = after.find((clause) => clause.type === 'Limit');
  const isPlain = between.every(
    (clause) => clause.type === 'Filter' || clause.type === 'Let' || isLoop(clause),
  );
  if (loop?.type !== 'For' || !isNamedLoop(loop) || !isPlain) throw misplacedFuse(fuse, context);
  const before = clauses.slice(0, first);
  return { before, loop, between, named, limit, after, fuse };
}

function isLoop({ type }: Clause): boolean {
  return type === 'For' || type === 'Traversal';
}

/** Replaces the inner loops by a test that they yield a row, so that each entity is ranked once. */
function withSemiJoin(
  clauses: readonly Clause[],
  fuse: FunctionCall,
  context: BindContext,
): readonly Clause[] {
  const at = clauses.findIndex(isLoop);
  if (at < 0) return clauses;
  const { span } = fuse;
  const [outer, inner] = [clauses.slice(0, at), [clauses[at]!]];
  for (const clause of clauses.slice(at + 1))
    (isLoop(clause) || dependsOn(clause, inner) ? inner : outer).push(clause);
  if (dependsOn(fuse, inner)) throw misplacedFuse(fuse, context);
  inner.push({ type: 'Return', span, distinct: false, value: literal(1, span) });
  const left = call<never>('LENGTH', span, [{ type: 'Subquery', span, clauses: inner }]);
  return [
    ...outer,
    {
      type: 'Filter',
      span,
      condition: { type: 'Binary', span, operator: '>', left, right: literal(0, span) },
    },
  ];
}

function dependsOn(node: Node, clauses: readonly Clause[]): boolean {
  const used = namesIn(node, 'Reference');
  return clauses.some((clause) => [...namesIn(clause, 'Variable')].some((name) => used.has(name)));
}

function namesIn(root: Node, type: 'Reference' | 'Variable'): Set<string> {
  const names = new Set<string>();
  visit(root, {
    enter(node) {
      if (node.type === type) names.add(node.name);
    },
  });
  return names;
}

function isNamedLoop(loop: For): loop is NamedLoop {
  return loop.target.type === 'Variable';
}

function isNamed(expression: Expression, { target }: Let): boolean {
  if (expression.type !== 'Reference' || target.type !== 'Variable') return false;
  return expression.name === target.name;
}

function isFuse(node: Expression): node is FunctionCall {
  return node.type === 'FunctionCall' && node.name === 'FUSE';
}

interface Options {
  readonly rankings: readonly Expression[];
  /** The options in the form that the `fuse` function expects. */
  readonly settings: Value;
  readonly depth: number | undefined;
}

const methods = ['rrf', 'weighted'];

function readOptions(fuse: FunctionCall, context: BindContext): Options {
  const last = fuse.arguments.at(-1);
  const hasOptions = last?.type === 'Object' || last?.type === 'BindParameter';
  const rankings = hasOptions ? fuse.arguments.slice(0, -1) : fuse.arguments;
  const given = hasOptions ? mustBeConstant(last, 'The options of FUSE()', context) : {};
  const {
    method = 'rrf',
    k = 60,
    weights = rankings.map(() => 1),
    depth,
    ...unknown
  } = given as Readonly<Record<string, Value>>;
  const [other] = Object.keys(unknown);
  const faults: readonly (readonly [boolean, string])[] = [
    [
      rankings.length === 0,
      'FUSE() needs rankings: FUSE(FULLTEXT(d.text, @words), APPROX_NEAR_COSINE(d.embedding, @q)).',
    ],
    [other !== undefined, `FUSE() has no option ${other}; it has method, k, weights and depth.`],
    [!methods.includes(method as string), 'Option method of FUSE() must be "rrf" or "weighted".'],
    [!isPositive(k), 'Option k of FUSE() must be a non-negative number.'],
    [
      !isArray(weights) ||
        weights.length !== rankings.length ||
        !weights.every(isPositive) ||
        weights.every((weight) => Number(weight) === 0),
      'Option weights of FUSE() must be an array with one non-negative number per ranking, not all 0.',
    ],
    [
      depth !== undefined && !(isPositive(depth) && Number.isInteger(depth) && depth > 0),
      'Option depth of FUSE() must be a positive integer.',
    ],
  ];
  const fault = faults.find(([isWrong]) => isWrong);
  if (fault !== undefined) throw context.error('AQL_INVALID_ARGUMENT', fuse.span, fault[1]);
  const settings = { method, k, weights } as Value;
  return { rankings, settings, depth: depth as number | undefined };
}

function isPositive(value: Value): value is Numeric {
  return isNumber(value) && value >= 0;
}

const depthMin = 100;

/** The default number of candidates per ranking: ten times the requested rows, and at least 100. */
function depthFor({ offset, count }: Limit): Expression {
  const { span } = count;
  const wanted: Expression =
    offset === undefined
      ? count
      : { type: 'Binary', span, operator: '+', left: offset, right: count };
  const tenfold: Expression = {
    type: 'Binary',
    span,
    operator: '*',
    left: wanted,
    right: literal(10, span),
  };
  return call('MAX', span, [list(span, [literal(depthMin, span), tenfold])]);
}
