import type { Span } from '@themisdb/aql';
import type { Expression } from '@themisdb/expression';
import type { Value } from '@themisdb/base';
import { analyzerOf } from '@themisdb/models';
import type { CollectionInfo } from '@themisdb/catalog';
import { constantValue } from '@themisdb/expression';
import { sameSteps } from '../../plan/attribute-access.ts';
import type { BindContext } from '../bind-context.ts';

/** Binds an analyzer name or definition, which must be known at planning time. */
export function bindAnalyzer(node: Expression, context: BindContext): Value {
  return analyzerNamed(mustBeConstant(node, 'An analyzer', context), node.span, context);
}

/**
 * Resolves an analyzer name in the namespace. Built-in names and definitions are returned unchanged.
 *
 * @throws INVALID_ANALYZER
 */
export function analyzerNamed(value: Value, span: Span, context: BindContext): Value {
  const { catalog, namespace } = context.input;
  const named = typeof value === 'string' ? catalog.findAnalyzer(namespace, value) : undefined;
  if (named !== undefined) return named.definition;
  try {
    return analyzerOf(value).definition;
  } catch (error) {
    throw context.positioned(error, span);
  }
}

/** Evaluates an expression that may only contain literals and parameters. */
export function mustBeConstant(node: Expression, what: string, context: BindContext): Value {
  const bind = (name: string): Value => context.param(name, node.span, 'structural');
  const value = constantValue(node, { bind });
  if (value !== undefined) return value;
  throw context.error(
    'AQL_INVALID_ARGUMENT',
    node.span,
    `${what} must be constant: it cannot depend on variables.`,
  );
}

/** The analyzer of the text index on an attribute, if there is one. */
export function declaredAnalyzer(
  { indexes }: CollectionInfo,
  steps: readonly string[],
): Value | undefined {
  for (const { type, paths, params } of indexes) {
    if (type === 'text' && paths.some((path) => sameSteps(path.steps, steps))) {
      return params['analyzer'];
    }
  }
  return undefined;
}
