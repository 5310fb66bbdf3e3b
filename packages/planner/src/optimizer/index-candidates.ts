// Derives indexes that could serve a scan. Advice is shown to other users, so it never contains a value of the query.

import { makeObject } from '@themisdb/base';
import { sqlColumnType } from '@themisdb/models';
import {
  shownNameOf,
  sqlNameOf,
  sqlSchemaOf,
  type AttributePath,
  type CollectionInfo,
  type IndexInfo,
} from '@themisdb/catalog';
import type { QueryAdvice } from '@themisdb/protocol';
import { quoteIdentifier, quoteLiteral } from '@themisdb/sql';
import { fieldOfColumn } from '@themisdb/storage';
import { attributeWithText, hasPart, isSqlNode, hasArguments } from '@themisdb/expression';
import { asAccess } from '../plan/attribute-access.ts';
import { isNotNull } from '../plan/build.ts';
import type { Expression } from '../plan/expression.ts';
import { conjuncts, disjuncts } from '../plan/rewrite.ts';
import type { Condition } from './condition.ts';
import { attributeWithInteger } from './implied-conditions.ts';
import type { PathRequest } from './paths/access-path.ts';
import { SqlText } from './sql/sql-text.ts';
import { unbindRowExpression, encodeRowExpression } from '../plan/row-expression.ts';
import { aqlText } from '../plan/show.ts';

export interface Candidate {
  /** It exists only for planning. */
  readonly index: IndexInfo;
  readonly advice: QueryAdvice;
}

interface Field {
  readonly path: AttributePath;
  /** As in `QueryAdvice.fields`, and as a key of CREATE INDEX. */
  readonly name: string;
  readonly key: string;
}

const fieldsMax = 4;
/** A key of a JSON value that so many rows have is a part of the schema, and not data. */
const commonKeyShare = 0.1;

/** The equalities followed by a range or by the sort keys, and the same for each alternative of an OR. */
export function candidatesFor(request: PathRequest, isSql: boolean): Candidate[] {
  const { scan, filters, order, context } = request;
  // An index on an encrypted attribute needs search tokens, which the collection must declare.
  if (
    scan.collection.encryption !== undefined ||
    scan.hint !== undefined ||
    scan.access.type !== 'full'
  )
    return [];
  const fieldsOf = (some: readonly Expression[], ...kinds: Condition['kind'][]): Field[] =>
    some
      .flatMap((filter) => context.estimator.conditions(filter, scan))
      .filter(
        ({ kind, value }) => kinds.includes(kind) && (kind !== 'lower' || value.type !== 'Null'),
      )
      .flatMap((each) =>
        each.kind === 'contains'
          ? isSql
            ? []
            : elementField(each)
          : (fieldOf(each.subject, request, isSql) ?? []),
      );
  const forFilters = (some: readonly Expression[]): Field[] => [
    ...fieldsOf(some, 'equal'),
    ...fieldsOf(some, 'in'),
    ...fieldsOf(some, 'contains').slice(0, 1),
    ...fieldsOf(some, 'lower', 'upper').slice(0, 1),
  ];
  const keys = order?.keys.map(({ expression }) => fieldOf(expression, request, isSql)) ?? [];
  const sorted = keys.slice(0, [...keys, undefined].indexOf(undefined)) as Field[];
  const sides =
    filters.map(disjuncts).find(({ length }) => length > 1 && length <= fieldsMax) ?? [];
  return [
    forFilters(filters),
    sorted.length > 0 ? [...fieldsOf(filters, 'equal'), ...sorted] : [],
    ...sides.map((side) => forFilters(conjuncts(side))),
  ]
    .map((fields) =>
      [...new Map(fields.map((field) => [field.name, field])).values()].slice(0, fieldsMax),
    )
    .filter(({ length }) => length > 0)
    .map((fields) => candidateOf(fields, request, isSql));
}

function candidateOf(
  fields: readonly Field[],
  { scan: { collection } }: PathRequest,
  isSql: boolean,
): Candidate {
  const names = fields.map(({ name }) => name);
  const statement = `CREATE INDEX ON ${tableText(collection)} (${fields.map(({ key }) => key).join(', ')})`;
  return {
    advice: {
      type: 'create-index',
      collection: shownNameOf(collection),
      fields: names,
      ...(isSql && { statement }),
    },
    index: {
      id: -1,
      collectionId: collection.id,
      name: '',
      type: 'persistent',
      state: 'ready',
      fields: names,
      paths: fields.map(({ path }) => path),
      storedValues: [],
      storedPaths: [],
      unique: false,
      sparse: false,
      deduplicate: true,
      params: makeObject(),
    },
  };
}

export function tableText(collection: CollectionInfo): string {
  const schema = sqlSchemaOf(collection);
  return [...(schema === 'public' ? [] : [schema]), sqlNameOf(collection)]
    .map((each) => quoteIdentifier(each))
    .join('.');
}

/** Whether an index definition and a shell command can hold the attribute without quoting. */
function isPlain(steps: readonly string[]): boolean {
  return (
    steps.length > 0 &&
    steps.length <= 8 &&
    steps.every((step) => /^[\p{L}_][\p{L}\d_-]{0,63}$/u.test(step)) &&
    !['_id', '_rev', '_urn'].includes(steps[0]!)
  );
}

function elementField({ steps, elementSteps }: Condition): Field[] {
  const path = { steps: [...steps, ...elementSteps], expandAfter: steps.length };
  return isPlain(path.steps)
    ? [{ path, name: [`${steps.join('.')}[*]`, ...elementSteps].join('.'), key: '' }]
    : [];
}

/** Only an attribute, or functions of nothing but that attribute, can be a field. */
function fieldOf(
  subject: Expression,
  { scan, context: { estimator } }: PathRequest,
  isSql: boolean,
): Field | undefined {
  const { collection, variable } = scan;
  const attribute = attributeIn(subject);
  const access = asAccess(attribute);
  if (access?.variable !== variable) return undefined;
  // SQL can quote any name.
  const isQuotable =
    isSql &&
    collection.sql !== undefined &&
    access.steps.join().length <= 200 &&
    collection.columns?.some(({ name }) => name === access.steps[0]) === true;
  if (!isQuotable && !isPlain(access.steps)) return undefined;
  const { steps } = access;
  const computed = attribute === subject ? undefined : unbindRowExpression(subject, variable);
  const expression = computed && (isSql ? encodeRowExpression(computed) : aqlText(computed));
  if (!isSql && hasPart(subject, isSqlNode)) return undefined;
  const path = expression === undefined ? { steps } : { steps: [], expression };
  if (!isSql)
    return expression === undefined || /^[A-Z_]+\([\w.()]+\)$/.test(expression)
      ? { path, name: expression ?? steps.join('.'), key: '' }
      : undefined;
  const isDocument = collection.columns === undefined;
  const isInJson = isDocument ? !steps[0]!.startsWith('_') : steps.length > 1;
  if (
    isInJson &&
    !(
      estimator.isSampled(attribute) &&
      estimator.selectivity([isNotNull(attribute)], variable) >= commonKeyShare
    )
  )
    return undefined;
  const print = (node: Expression): string => new SqlText(false).ofRow(node, variable, collection);
  const text = print(subject);
  if (expression === undefined && !isInJson)
    return { path, name: fieldOfColumn(steps[0]!), key: text };
  // In a table, an index on `->>` holds the text. Elsewhere it holds the attribute.
  if (expression === undefined)
    return collection.sql === undefined && subject.type === 'Member'
      ? {
          path,
          name: steps.join('.'),
          key: `(${print(subject.object)} ->> ${quoteLiteral(subject.name)})`,
        }
      : undefined;
  if (
    collection.sql === undefined &&
    (attributeWithText(subject) ?? attributeWithInteger(subject)) !== undefined
  )
    return undefined;
  // An index on a column of an enum type holds the labels, and not their order.
  const column = collection.columns?.find(({ name }) => quoteIdentifier(name) === text);
  if (column !== undefined && sqlColumnType(column).type.enum !== undefined) return undefined;
  return { path, name: text, key: /^\(.*\)::[\w ]+$/.test(text) ? `(${text})` : text };
}

function attributeIn(subject: Expression): Expression {
  const isImmutable = subject.type !== 'Call' || subject.volatility === 'immutable';
  const operands = hasArguments(subject) && isImmutable ? subject.arguments : [];
  const inner = attributeWithText(subject) ?? (operands.length === 1 ? operands[0] : undefined);
  return inner === undefined ? subject : attributeIn(inner);
}
