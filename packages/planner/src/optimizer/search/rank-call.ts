import type { IndexInfo } from '@themisdb/catalog';
import { asStrictCall, operandsOf } from '@themisdb/expression';
import { builtIn, positionalRankOf, type RankCall } from '@themisdb/sql';
import { asAccess } from '../../plan/attribute-access.ts';
import type { Expression, FunctionCall } from '../../plan/expression.ts';
import { list, literal, patternExpression } from '../../plan/search/search-term.ts';
import { sameExpression } from '../../plan/show.ts';
import type { PathRequest } from '../paths/access-path.ts';
import type { RuleContext } from '../rule.ts';
import type { Known } from '../statistics/parameters.ts';
import { textConditionOf } from './text-condition.ts';

/** `filters` are conditions that every hit satisfies. */
export type RankRequest = Pick<PathRequest, 'scan' | 'filters'> & { readonly context: RuleContext };

const routines = ['ts_rank', 'ts_rank_cd'].flatMap((name) =>
  [false, true].map((hasWeights) => ({
    signature: builtIn(`${name}(${hasWeights ? 'float4[], ' : ''}tsvector, tsquery, int4?)`),
    usesCovers: name === 'ts_rank_cd',
    hasWeights,
  })),
);

/** Converts a call of `ts_rank` or `ts_rank_cd` to `TextQuery.rank`, if it ranks the vector and the query of a filter. */
export function rankCallOf(
  value: Expression,
  request: RankRequest,
  index: IndexInfo,
): Expression | undefined {
  const routine = routines.find(({ signature }) => operandsOf(value, signature).length > 0);
  if (routine === undefined) return undefined;
  const { span } = value;
  const operands = operandsOf(value, routine.signature);
  const [vector, query, flags = literal(0, span)] = operands.slice(Number(routine.hasWeights));
  const weights = routine.hasWeights ? operands[0]! : literal(null, span);
  const call = list(span, [literal(routine.usesCovers, span), weights, query!, flags]);
  const filter = request.filters.find((each) => isSearchOf(each, vector!, query!, index, request));
  const isServed =
    filter !== undefined &&
    request.context.parameters.assume(
      'positional rank',
      [
        call,
        literal(asAccess(vector!) !== undefined, span),
        ...operands.filter((each) => each !== vector),
      ],
      isPositional,
    );
  if (!isServed) return undefined;
  const [text] = (operandsOf(filter, 'searched')[1] as FunctionCall).arguments;
  return patternExpression(span, { path: literal(asAccess(text!)!.steps, span), call });
}

/** Whether a filter is `vector @@ query`, and the index has the vector's own positions and weights. */
function isSearchOf(
  filter: Expression,
  vector: Expression,
  query: Expression,
  index: IndexInfo,
  { scan, context }: RankRequest,
): boolean {
  const [test, search, searched] = operandsOf(filter, 'searched');
  const [tested] = (test && asStrictCall(test)?.arguments) ?? [];
  const pattern = search?.type === 'FunctionCall' ? search.arguments[1] : undefined;
  const [kind] = pattern?.type === 'Object' ? pattern.properties : [];
  return (
    kind?.type === 'NamedProperty' &&
    kind.name === 'TSQUERY' &&
    tested !== undefined &&
    searched !== undefined &&
    sameExpression(tested, vector) &&
    sameExpression(searched, query) &&
    textConditionOf(filter, scan, index, context) !== undefined
  );
}

function isPositional([call, isStored, ...operands]: readonly Known[]): boolean {
  return (
    call !== undefined &&
    !operands.includes(null) &&
    positionalRankOf(call as unknown as RankCall, isStored === true) !== undefined
  );
}
