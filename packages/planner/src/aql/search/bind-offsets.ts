import type { Expression, FunctionCall } from '@themisdb/expression';
import { isArray } from '@themisdb/base';
import { bindExpression } from '../bind-expression.ts';
import type { BindSite } from '../bind-site.ts';
import { mustBeConstant } from './analyzer.ts';
import { call, list, literal } from '../../plan/search/search-term.ts';

/** Binds `OFFSET_INFO(d, paths)`, which returns the positions of the SEARCH matches in these attributes. */
export function bindOffsets({ span, arguments: given }: FunctionCall, site: BindSite): Expression {
  const { context } = site;
  const misused = (): Error =>
    context.error(
      'AQL_INVALID_ARGUMENT',
      span,
      'OFFSET_INFO() takes the variable of FOR d IN collection SEARCH …, and names of attributes: OFFSET_INFO(d, ["title", "text.en"]).',
    );
  if (given.length !== 2) throw misused();
  const document = bindExpression(given[0]!, site);
  const searched =
    document.type === 'Reference' ? context.loops.get(document.name)?.searched : undefined;
  if (searched === undefined) throw misused();
  const paths = mustBeConstant(given[1]!, 'The attributes of OFFSET_INFO()', context);
  const attributes = (isArray(paths) ? paths : [paths]).flatMap((path) => {
    if (typeof path !== 'string') throw misused();
    const terms = searched.filter(({ steps }) => steps.join('.') === path);
    const [first] = terms;
    if (first === undefined) return [];
    const searches = terms.map(({ pattern, analyzer }) =>
      list(span, [pattern, literal(analyzer, span)]),
    );
    return list(span, [literal(first.steps, span), first.text, list(span, searches)]);
  });
  return call('offsets', span, attributes);
}
