import { isArray, isObject, type Value } from '@themisdb/base';
import {
  visit,
  type Clause,
  type CollectionRef,
  type Expression,
  type For,
  type FunctionCall,
  type Modification,
  type Node,
  type Query,
} from '@themisdb/aql';
import { collectionNameOf } from '@themisdb/catalog';
import type { QueryAccess, QueryRequest } from './contract/query-engine.ts';

/** One read or write in a query. A field is `undefined` if the query text does not determine it. */
interface DataAccess {
  readonly collection: string | undefined;
  readonly key: string | undefined;
  readonly writes: boolean;
}

interface Names {
  readonly params: NonNullable<QueryRequest['params']>;
  /** How often each variable is declared. */
  readonly variables: ReadonlyMap<string, number>;
  /** For each loop variable that is restricted to one document, that document's key. */
  readonly keys: Map<string, string>;
}

/** Implements `QueryEngine.access`. */
export function queryAccess(ast: Query, params: QueryRequest['params'] = {}): QueryAccess {
  const names: Names = { params, variables: countVariables(ast), keys: new Map() };
  const touches: DataAccess[] = [];
  visit(ast, {
    enter(node) {
      for (const touch of touchesOf(node, names)) touches.push(touch);
    },
  });
  const announced = ast.withCollections.map((ref) => nameOf(ref, params));
  const read = touches.filter((touch) => !touch.writes).map((touch) => touch.collection);
  const written = touches.filter((touch) => touch.writes);
  return {
    modifies: modifiesData(ast),
    reads: sortedNames([...announced, ...read]),
    writes: sortedNames(written.map((touch) => touch.collection)),
    entity: commonEntity(touches),
  };
}

const modifying: ReadonlySet<Node['type']> = new Set([
  'Insert',
  'Update',
  'Replace',
  'Remove',
  'Upsert',
]);
const known = new WeakMap<Query, boolean>();

/** Whether the query has a modifying clause. Cached, because it is called before every execution. */
export function modifiesData(ast: Query): boolean {
  let modifies = known.get(ast);
  if (modifies === undefined) {
    modifies = false;
    visit(ast, {
      enter(node) {
        modifies ||= modifying.has(node.type);
      },
    });
    known.set(ast, modifies);
  }
  return modifies;
}

function countVariables(ast: Query): Map<string, number> {
  const counts = new Map<string, number>();
  visit(ast, {
    enter(node) {
      if (node.type === 'Variable') counts.set(node.name, (counts.get(node.name) ?? 0) + 1);
    },
  });
  return counts;
}

function sortedNames(names: readonly (string | undefined)[]): readonly string[] {
  return [...new Set(names.filter((name) => name !== undefined))].sort();
}

function commonEntity(touches: readonly DataAccess[]): QueryAccess['entity'] {
  const [first] = touches;
  if (first?.collection === undefined || first.key === undefined) return undefined;
  const { collection, key } = first;
  const same = touches.every((touch) => touch.collection === collection && touch.key === key);
  return same ? { collection, key } : undefined;
}

function touchesOf(node: Node, names: Names): readonly DataAccess[] {
  switch (node.type) {
    case 'Query':
    case 'Subquery':
      return node.clauses.flatMap((clause, i) =>
        clause.type === 'For' ? accessesOfLoop(clause, node.clauses.slice(i + 1), names) : [],
      );
    case 'EdgeCollection':
      return [{ collection: nameOf(node.collection, names.params), key: undefined, writes: false }];
    case 'Traversal':
    case 'PathSearch':
      return [unknownRead];
    case 'FunctionCall':
      return accessesOfCall(node, names);
    case 'Insert':
    case 'Update':
    case 'Replace':
    case 'Remove':
    case 'Upsert':
      return touchesOfModification(node, names);
    default:
      return [];
  }
}

const unknownRead: DataAccess = { collection: undefined, key: undefined, writes: false };

/**
 * Returns the data accesses of a FOR over a collection. If the FILTERs directly after it require one
 * `_key`, the access names that key.
 */
function accessesOfLoop(loop: For, after: readonly Clause[], names: Names): readonly DataAccess[] {
  const collection = collectionOf(loop.source, names);
  if (collection === undefined) return [];
  if (loop.target.type === 'Pattern') return [{ collection, key: undefined, writes: false }];
  const { name } = loop.target;
  const end = after.findIndex((clause) => clause.type !== 'Filter' && clause.type !== 'Let');
  const key = after
    .slice(0, end < 0 ? after.length : end)
    .flatMap((clause) => (clause.type === 'Filter' ? conjuncts(clause.condition) : []))
    .map((condition) => keyFromEquality(condition, name, names))
    .find((found) => found !== undefined);
  if (key !== undefined && names.variables.get(name) === 1) names.keys.set(name, key);
  return [{ collection, key, writes: false }];
}

function conjuncts(condition: Expression): readonly Expression[] {
  if (condition.type !== 'Binary' || condition.operator !== '&&') return [condition];
  return [...conjuncts(condition.left), ...conjuncts(condition.right)];
}

/** Extracts `text` from `variable._key == text`. */
function keyFromEquality(
  condition: Expression,
  variable: string,
  names: Names,
): string | undefined {
  if (condition.type !== 'Binary' || condition.operator !== '==') return undefined;
  const isKey = (side: Expression): boolean =>
    side.type === 'Member' &&
    side.name === '_key' &&
    side.object.type === 'Reference' &&
    side.object.name === variable;
  const { left, right } = condition;
  const other = isKey(left) ? right : isKey(right) ? left : undefined;
  return other && textOf(other, names);
}

function touchesOfModification(clause: Modification, names: Names): readonly DataAccess[] {
  const collection = nameOf(clause.collection, names.params);
  const touch = (key: string | undefined): DataAccess => ({ collection, key, writes: true });
  switch (clause.type) {
    case 'Insert':
      return [touch(keyOf(clause.document, names))];
    case 'Upsert':
      return [touch(keyOf(clause.search, names)), touch(keyOf(clause.insert, names))];
    case 'Remove':
      return [touch(keyOf(clause.key, names))];
    default:
      return [touch(keyOf(clause.key ?? clause.document, names))];
  }
}

/** Extracts the `_key` from a string, an object literal or a loop variable. */
function keyOf(expression: Expression, names: Names): string | undefined {
  switch (expression.type) {
    case 'Reference':
      return names.keys.get(expression.name);
    case 'Member':
      return expression.name === '_key' ? keyOf(expression.object, names) : undefined;
    case 'Object': {
      // Find the last property that may set `_key`, because the last of duplicate attributes wins. A
      // computed name counts too, since it could evaluate to "_key".
      const last = expression.properties.findLast(
        (property) => property.type !== 'NamedProperty' || property.name === '_key',
      );
      return last?.type === 'NamedProperty' ? textOf(last.value, names) : undefined;
    }
    case 'BindParameter': {
      const value = names.params[expression.name];
      return plainKey(isObject(value) ? value['_key'] : value);
    }
    default:
      return textOf(expression, names);
  }
}

function textOf(expression: Expression, names: Names): string | undefined {
  if (expression.type === 'String') return plainKey(expression.value);
  return expression.type === 'BindParameter' ? plainKey(names.params[expression.name]) : undefined;
}

/** Rejects strings with a colon or slash, which may be URNs or ids rather than keys. */
function plainKey(value: Value | undefined): string | undefined {
  return typeof value === 'string' && !/[:/]/.test(value) ? value : undefined;
}

/** The accesses of functions that read documents, or count or list collections. */
function accessesOfCall(call: FunctionCall, names: Names): readonly DataAccess[] {
  const [first, second] = call.arguments;
  switch (call.name) {
    case 'DOCUMENT': {
      if (first === undefined) return [];
      if (second === undefined) return idsOf(first, names).map((id) => touchOfId(id));
      const collection = collectionOf(first, names) ?? textOf(first, names);
      return [{ collection, key: textOf(second, names), writes: false }];
    }
    case 'COLLECTIONS':
      return [unknownRead];
    case 'LENGTH':
    case 'COUNT':
    case 'COLLECTION_COUNT': {
      const collection = first && (collectionOf(first, names) ?? countedByName(call, names));
      return collection === undefined ? [] : [{ collection, key: undefined, writes: false }];
    }
    default:
      return [];
  }
}

function countedByName(
  { name, arguments: [first] }: FunctionCall,
  names: Names,
): string | undefined {
  return name === 'COLLECTION_COUNT' ? textOf(first!, names) : undefined;
}

/** The ids in an argument of DOCUMENT(). A computed id is `undefined`. */
function idsOf(argument: Expression, names: Names): readonly (string | undefined)[] {
  if (argument.type === 'String') return [argument.value];
  if (argument.type !== 'BindParameter') return [undefined];
  const value = names.params[argument.name];
  return (isArray(value) ? value : [value]).map((id) => (typeof id === 'string' ? id : undefined));
}

function touchOfId(id: string | undefined): DataAccess {
  const [, collection, key] = /^([^:/]+)\/([^:/]+)$/.exec(id ?? '') ?? [];
  return { collection, key, writes: false };
}

/** The collection that an expression names, unless a variable shadows the name. */
function collectionOf(source: Expression, names: Names): string | undefined {
  if (source.type === 'CollectionParameter') return nameOf(source, names.params);
  if (source.type !== 'Reference' || pseudoVariables.has(source.name)) return undefined;
  return names.variables.has(source.name) ? undefined : source.name;
}

const pseudoVariables: ReadonlySet<string> = new Set(['OLD', 'NEW', 'CURRENT']);

function nameOf(ref: CollectionRef, params: Names['params']): string | undefined {
  if (ref.type === 'CollectionName')
    return ref.schema === undefined ? ref.name : collectionNameOf(ref.name, ref.schema);
  const name = params[ref.key];
  return typeof name === 'string' ? name : undefined;
}
