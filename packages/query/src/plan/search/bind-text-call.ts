import type { Expression, FunctionCall } from '@themisdb/aql';
import { objectFrom } from '@themisdb/base';
import { bindExpression, inlineNames } from '../bind-expression.ts';
import { asAccess } from '../attribute-access.ts';
import type { Place } from '../place.ts';
import { declaredAnalyzer } from './analyzer.ts';
import { call, literal } from './search-term.ts';
import { bindOffsets } from './bind-offsets.ts';
import { bindWordTest } from './bind-search.ts';
import { bindFulltext, bindScore } from './bind-score.ts';

/** Calls outside of SEARCH that search texts or score them; undefined for every other. */
export function bindTextCall(node: FunctionCall, place: Place): Expression | undefined {
  switch (node.name) {
    case 'BM25':
    case 'TFIDF':
    case 'FULLTEXT': {
      const outer = inlineNames(node, place);
      if (outer !== undefined) {
        throw place.context.notImplemented(node.span, `${node.name}() of ${outer}`);
      }
      return node.name === 'FULLTEXT' ? bindFulltext(node, place) : bindScore(node, place);
    }
    case 'ANALYZER':
    case 'BOOST':
    case 'EXISTS':
      throw place.context.error(
        'AQL_INVALID_ARGUMENT',
        node.span,
        `${node.name}() belongs in a SEARCH, outside conditions on the elements of an array: write FOR d IN collection SEARCH ${node.name}(…).`,
      );
    case 'OFFSET_INFO':
      return bindOffsets(node, place);
    case 'HIGHLIGHT':
      return bindHighlight(node, place);
    default:
      return bindWordTest(node, place) ?? withDefinition(node, place);
  }
}

/** Functions that take an analyzer, as their last argument or at this place. */
const analyzerPlaces: ReadonlyMap<string, number> = new Map([
  ['TOKENS', 1],
  ['TOKENS_FLAT', 1],
  ['PHRASE', -1],
  ['NGRAM_MATCH', -1],
  ['MINHASH_MATCH', -1],
]);

/** The call with the definition in place of the name of an analyzer, which functions do not know. */
function withDefinition(node: FunctionCall, place: Place): Expression | undefined {
  const { context } = place;
  const at = analyzerPlaces.get(node.name);
  const count = node.arguments.length;
  // PHRASE(text, phrase, 1, phrase) ends without one.
  const hasAnalyzer = at === 1 || (count > 2 && (node.name !== 'PHRASE' || count % 2 === 1));
  const given = at !== undefined && hasAnalyzer ? node.arguments.at(at) : undefined;
  const name =
    given?.type === 'BindParameter'
      ? context.param(given.name, given.span, 'runtime')
      : given?.type === 'String'
        ? given.value
        : undefined;
  const { catalog, namespace } = context.input;
  const named = typeof name === 'string' ? catalog.findAnalyzer(namespace, name) : undefined;
  if (named === undefined) return undefined;
  // A plan with the definition holds for this name only.
  if (given!.type === 'BindParameter') context.param(given!.name, given!.span, 'structural');
  const others = node.arguments.map((each) =>
    each === given ? literal(named.definition, given!.span) : bindExpression(each, place),
  );
  return { ...node, arguments: others };
}

/** HIGHLIGHT() of an attribute takes the analyzer of its text index, unless the options name another. */
function bindHighlight(node: FunctionCall, place: Place): Expression | undefined {
  const [first, words, options] = node.arguments;
  if (first === undefined || words === undefined || node.arguments.length > 3) return undefined;
  const text = bindExpression(first, place);
  const access = asAccess(text);
  const loop = access && place.context.loops.get(access.variable);
  const analyzer = loop && declaredAnalyzer(loop.collection, access!.steps);
  const given = options === undefined ? [] : [bindExpression(options, place)];
  const declared = analyzer === undefined ? [] : [literal(objectFrom({ analyzer }), node.span)];
  const all = [...declared, ...given];
  const merged = all.length > 1 ? [call('MERGE', node.span, all)] : all;
  return { ...node, arguments: [text, bindExpression(words, place), ...merged] };
}

/** The condition of a FILTER. Where only the match matters, FULLTEXT() needs no score. */
export function bindTest(node: Expression, place: Place): Expression {
  if (node.type === 'Binary' && (node.operator === '&&' || node.operator === '||')) {
    return { ...node, left: bindTest(node.left, place), right: bindTest(node.right, place) };
  }
  if (node.type === 'Unary' && node.operator === '!') {
    return { ...node, operand: bindTest(node.operand, place) };
  }
  const isPositive =
    node.type === 'Binary' &&
    node.operator === '>' &&
    node.right.type === 'Number' &&
    node.right.value === 0;
  const tested = isPositive ? node.left : node;
  if (tested.type !== 'FunctionCall' || tested.name !== 'FULLTEXT')
    return bindExpression(node, place);
  return bindWordTest(tested, place) ?? bindExpression(node, place);
}
