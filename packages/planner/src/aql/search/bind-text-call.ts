import type { Expression, FunctionCall } from '@themisdb/expression';
import { objectFrom } from '@themisdb/base';
import { bindExpression, inlineNames } from '../bind-expression.ts';
import { asAccess } from '../../plan/attribute-access.ts';
import type { BindSite } from '../bind-site.ts';
import { declaredAnalyzer } from './analyzer.ts';
import { call, literal } from '../../plan/search/search-term.ts';
import { bindOffsets } from './bind-offsets.ts';
import { bindWordTest } from './bind-search.ts';
import { bindFulltext, bindScore } from './bind-score.ts';

/** Binds full-text search and scoring calls outside SEARCH. Returns undefined for other calls. */
export function bindTextCall(node: FunctionCall, site: BindSite): Expression | undefined {
  switch (node.name) {
    case 'BM25':
    case 'TFIDF':
    case 'FULLTEXT': {
      const outer = inlineNames(node, site);
      if (outer !== undefined) {
        throw site.context.notImplemented(node.span, `${node.name}() of ${outer}`);
      }
      return node.name === 'FULLTEXT' ? bindFulltext(node, site) : bindScore(node, site);
    }
    case 'ANALYZER':
    case 'BOOST':
    case 'EXISTS':
      throw site.context.error(
        'AQL_INVALID_ARGUMENT',
        node.span,
        `${node.name}() belongs in a SEARCH, outside conditions on the elements of an array: write FOR d IN collection SEARCH ${node.name}(…).`,
      );
    case 'OFFSET_INFO':
      return bindOffsets(node, site);
    case 'HIGHLIGHT':
      return bindHighlight(node, site);
    default:
      return bindWordTest(node, site) ?? withDefinition(node, site);
  }
}

/** For each function that takes an analyzer, the position of that argument. -1 means the last argument. */
const analyzerArgumentPositions: ReadonlyMap<string, number> = new Map([
  ['TOKENS', 1],
  ['TOKENS_FLAT', 1],
  ['PHRASE', -1],
  ['NGRAM_MATCH', -1],
  ['MINHASH_MATCH', -1],
]);

/** Replaces an analyzer name with its definition, because functions cannot access the catalog. */
function withDefinition(node: FunctionCall, site: BindSite): Expression | undefined {
  const { context } = site;
  const at = analyzerArgumentPositions.get(node.name);
  const count = node.arguments.length;
  // PHRASE(text, phrase, 1, phrase) has no trailing analyzer.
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
  // The plan embeds the definition, so it is only valid for this parameter value.
  if (given!.type === 'BindParameter') context.param(given!.name, given!.span, 'structural');
  const others = node.arguments.map((each) =>
    each === given ? literal(named.definition, given!.span) : bindExpression(each, site),
  );
  return { ...node, arguments: others };
}

/** HIGHLIGHT() of an attribute takes the analyzer of its text index, unless the options name another. */
function bindHighlight(node: FunctionCall, site: BindSite): Expression | undefined {
  const [first, words, options] = node.arguments;
  if (first === undefined || words === undefined || node.arguments.length > 3) return undefined;
  const text = bindExpression(first, site);
  const access = asAccess(text);
  const loop = access && site.context.loops.get(access.variable);
  const analyzer = loop && declaredAnalyzer(loop.collection, access!.steps);
  const given = options === undefined ? [] : [bindExpression(options, site)];
  const declared = analyzer === undefined ? [] : [literal(objectFrom({ analyzer }), node.span)];
  const all = [...declared, ...given];
  const merged = all.length > 1 ? [call('MERGE', node.span, all)] : all;
  return { ...node, arguments: [text, bindExpression(words, site), ...merged] };
}

/**
 * Binds a FILTER condition. Where only the truth value of a FULLTEXT() call matters, the call is
 * replaced with a match test that computes no score.
 */
export function bindTest(node: Expression, site: BindSite): Expression {
  if (node.type === 'Binary' && (node.operator === '&&' || node.operator === '||')) {
    return { ...node, left: bindTest(node.left, site), right: bindTest(node.right, site) };
  }
  if (node.type === 'Unary' && node.operator === '!') {
    return { ...node, operand: bindTest(node.operand, site) };
  }
  const isPositive =
    node.type === 'Binary' &&
    node.operator === '>' &&
    node.right.type === 'Number' &&
    node.right.value === 0;
  const tested = isPositive ? node.left : node;
  if (tested.type !== 'FunctionCall' || tested.name !== 'FULLTEXT')
    return site.context.types.asCondition(bindExpression(node, site));
  return bindWordTest(tested, site) ?? bindExpression(node, site);
}
