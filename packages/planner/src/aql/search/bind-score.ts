import type { Expression, FunctionCall } from '@themisdb/expression';
import { bindExpression } from '../bind-expression.ts';
import type { CountedWords } from '../../plan/node.ts';
import { type BindSite } from '../bind-site.ts';
import { reference } from '../../plan/build.ts';
import { bindFulltextTerms } from './bind-fulltext.ts';
import { call, literal, type Loop, type SearchTerm } from '../../plan/search/search-term.ts';

/** Binds `BM25(d, k, b)` and `TFIDF(d, normalize)`, which score a document against the SEARCH of its FOR loop. */
export function bindScore(node: FunctionCall, site: BindSite): Expression {
  const { context } = site;
  const { span, name } = node;
  const [first, ...options] = node.arguments;
  const optionsMax = name === 'BM25' ? 2 : 1;
  if (first === undefined || options.length > optionsMax) {
    throw context.error(
      'AQL_FUNCTION_ARGUMENTS',
      span,
      `${name}() takes 1 to ${optionsMax + 1} arguments, ${node.arguments.length} given.`,
      { function: name, given: node.arguments.length, min: 1, max: optionsMax + 1 },
    );
  }
  const document = bindExpression(first, site);
  const loop = document.type === 'Reference' ? context.loops.get(document.name) : undefined;
  if (loop?.searched === undefined) {
    throw context.error(
      'AQL_INVALID_ARGUMENT',
      first.span,
      `${name}() scores the matches of SEARCH: its first argument must be the variable of FOR d IN collection SEARCH …`,
    );
  }
  const given = options.map((option) => bindExpression(option, site));
  if (loop.searched.length === 0) return literal(0, span);
  const defaults = name === 'BM25' ? [1.2, 0.75] : [false];
  const settings = defaults.map((value, i) => given[i] ?? literal(value, span));
  const counts = emitCounts(loop, loop.searched, node, site);
  return call(name.toLowerCase(), span, [counts, ...settings, ...scoredArguments(loop.searched)]);
}

/**
 * Binds `FULLTEXT(attributes, words, options)` as a value: the BM25 score, or 0 if the words do not
 * match.
 */
export function bindFulltext(node: FunctionCall, site: BindSite): Expression {
  const { context } = site;
  const found = bindFulltextTerms(node, site);
  if (found === undefined) {
    throw context.error(
      'AQL_INVALID_ARGUMENT',
      node.arguments[0]!.span,
      'FULLTEXT() compares a document with all others: its first argument is an attribute of the variable of FOR d IN collection, such as d.text, or several, such as [d.title, d.text]. For a vertex v of a traversal, continue with FOR d IN collection FILTER d._key == v._key.',
    );
  }
  const counts = emitCounts(context.loops.get(found.variable)!, found.terms, node, site);
  return call('fulltext', node.span, [counts, ...scoredArguments(found.terms)]);
}

function scoredArguments(terms: readonly SearchTerm[]): readonly Expression[] {
  return terms.flatMap(({ text, pattern, analyzer, boost }) => [
    text,
    pattern,
    literal(analyzer, text.span),
    boost,
  ]);
}

function emitCounts(
  { collection }: Loop,
  searched: readonly CountedWords[],
  { span }: FunctionCall,
  { context, emit }: BindSite,
): Expression {
  const variable = context.names.temporary();
  const words = searched.map(({ steps, analyzer, pattern }) => ({ steps, analyzer, pattern }));
  emit({ type: 'count', id: context.id(), variable, collection, words });
  return reference(variable, span);
}
