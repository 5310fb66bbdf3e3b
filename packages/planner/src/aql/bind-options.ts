import { isNumber, isObject, suggest, type Value } from '@themisdb/base';
import type { For } from '@themisdb/aql';
import type { ObjectLiteral } from '@themisdb/expression';
import { constantValue } from '@themisdb/expression';
import type { BindContext } from './bind-context.ts';
import type { IndexHint, ModifyOptions } from '../plan/node.ts';

type Check = (value: Value) => boolean;
const bool: Check = (value) => typeof value === 'boolean';
const text: Check = (value) => typeof value === 'string';
const count: Check = (value) => isNumber(value) && value >= 0;
const hint: Check = (value) =>
  typeof value === 'string' || (Array.isArray(value) && value.every(text));

const forOptions = {
  indexHint: (value: Value): boolean => hint(value) || isObject(value),
  forceIndexHint: bool,
  disableIndex: bool,
  maxProjections: count,
  useCache: bool,
  lookahead: count,
};
const collectOptions = {
  method: text,
  disableIndex: bool,
  aggregateIntoExpressionOnDBServers: bool,
};
const modifyOptions = {
  ignoreErrors: bool,
  keepNull: bool,
  mergeObjects: bool,
  ignoreRevs: bool,
  overwrite: bool,
  overwriteMode: text,
  exclusive: bool,
  waitForSync: bool,
  refillIndexCaches: bool,
  ignoreDocumentNotFound: bool,
  readOwnWrites: bool,
  versionAttribute: text,
  // An invalid value is an error, because ignoring it would change what the query commits.
  commitEvery: (): boolean => true,
  ...forOptions,
};

/**
 * Evaluates the OPTIONS of a clause, which must be constant. As in ArangoDB, an unknown option or a
 * value of the wrong type raises the warning AQL_INVALID_OPTION and is ignored.
 */
export function readOptions(
  node: ObjectLiteral | undefined,
  clause: string,
  known: Readonly<Record<string, Check>>,
  context: BindContext,
): ReadonlyMap<string, Value> {
  const options = new Map<string, Value>();
  if (node === undefined) return options;
  const bind = (name: string): Value => context.param(name, node.span, 'structural');
  const value = constantValue(node, { bind });
  if (!isObject(value)) {
    throw context.error('AQL_INVALID_OPTION', node.span, `OPTIONS of ${clause} must be constant.`);
  }
  for (const [name, given] of Object.entries(value)) {
    if (!Object.hasOwn(known, name)) {
      const near = suggest(name, Object.keys(known));
      const help = near === undefined ? '' : ` Did you mean ${near}?`;
      context.warn('AQL_INVALID_OPTION', `${clause} has no option ${name}.${help}`);
    } else if (known[name]!(given)) options.set(name, given);
    else context.warn('AQL_INVALID_OPTION', `Option ${name} of ${clause} has an invalid value.`);
  }
  return options;
}

/** ArangoDB's search hints, which are accepted and ignored. */
const searchOptions = {
  ...forOptions,
  conditionOptimization: text,
  countApproximate: text,
  parallelism: count,
  waitForSync: bool,
};

export function bindForOptions(
  { options: node, search }: Pick<For, 'options' | 'search'>,
  context: BindContext,
): IndexHint | undefined {
  const options =
    search === undefined
      ? readOptions(node, 'FOR', forOptions, context)
      : readOptions(node, 'SEARCH', searchOptions, context);
  const wanted = options.get('indexHint');
  const names = typeof wanted === 'string' ? [wanted] : Array.isArray(wanted) ? wanted : [];
  const disable = options.get('disableIndex') === true;
  if (names.length === 0 && !disable) return undefined;
  return { names, disable, force: options.get('forceIndexHint') === true };
}

export function bindCollectMethod(
  node: ObjectLiteral | undefined,
  context: BindContext,
): 'hash' | 'sorted' | undefined {
  const method = readOptions(node, 'COLLECT', collectOptions, context).get('method');
  if (method === undefined || method === 'hash' || method === 'sorted') return method;
  context.warn('AQL_INVALID_OPTION', 'Option method of COLLECT must be "hash" or "sorted".');
  return undefined;
}

const overwriteModes = ['ignore', 'replace', 'update', 'conflict'] as const;

const commitEveryMax = 100_000;

function isBatchSize(value: Value): value is number {
  return Number.isInteger(value) && Number(value) >= 1 && Number(value) <= commitEveryMax;
}

export function bindModifyOptions(
  node: ObjectLiteral | undefined,
  clause: string,
  context: BindContext,
): ModifyOptions & { readonly hint: IndexHint | undefined } {
  const options = readOptions(node, clause, modifyOptions, context);
  const mode = overwriteModes.find((known) => known === options.get('overwriteMode'));
  if (options.has('overwriteMode') && mode === undefined) {
    throw context.error(
      'AQL_INVALID_OPTION',
      node!.span,
      `overwriteMode must be one of ${overwriteModes.join(', ')}.`,
    );
  }
  const commitEvery = options.get('commitEvery');
  if (commitEvery !== undefined) {
    if (!isBatchSize(commitEvery)) {
      const message = `commitEvery must be a whole number from 1 to ${commitEveryMax}.`;
      throw context.error('AQL_INVALID_OPTION', node!.span, message);
    }
    context.commitEverySpan = node!.span;
  }
  const version = options.get('versionAttribute');
  const hinted = options.get('indexHint');
  return {
    ignoreErrors: options.get('ignoreErrors') === true,
    keepNull: options.get('keepNull') !== false,
    mergeObjects: options.get('mergeObjects') !== false,
    ignoreRevs: options.get('ignoreRevs') !== false,
    overwriteMode: mode ?? (options.get('overwrite') === true ? 'replace' : 'conflict'),
    versionAttribute: typeof version === 'string' && version !== '' ? version : undefined,
    commitEvery,
    hint:
      typeof hinted === 'string'
        ? { names: [hinted], force: options.get('forceIndexHint') === true, disable: false }
        : undefined,
  };
}
