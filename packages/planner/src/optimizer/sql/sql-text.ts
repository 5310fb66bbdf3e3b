import { isArray, type Value } from '@themisdb/base';
import { columnOfAttribute, stringifyJson } from '@themisdb/protocol';
import { quoteIdentifier, quoteLiteral, sortKeyRoutine, types, conversions } from '@themisdb/sql';
import { type CollectionInfo, parseAttributePath, isCompiled } from '@themisdb/catalog';
import {
  literalValue,
  attributeWithText,
  type Callee,
  arrayElements,
  loadPointTime,
  comparablePointTime,
  storePointTime,
  type SqlAggregate,
  isCallOf,
  type SqlNode,
} from '@themisdb/expression';
import { bindRowExpression, readRowExpression } from '../../plan/row-expression.ts';
import { asAccess } from '../../plan/attribute-access.ts';
import type { Binary, Expression } from '../../plan/expression.ts';
import type { Pipeline, PlanNode, ScanNode } from '../../plan/node.ts';
import { conjuncts } from '../../plan/rewrite.ts';
import { sameExpression, show } from '../../plan/show.ts';

const lengthMax = 1000;
const operators: Readonly<Record<string, string>> = {
  '==': '=',
  '!=': '<>',
  '&&': 'AND',
  '||': 'OR',
};
const infixForms: ReadonlyMap<string, string> = new Map([
  ['and', 'AND'],
  ['or', 'OR'],
  ['distinct', 'IS DISTINCT FROM'],
]);
/** The routines and forms that only change the representation of their first operand. */
const invisible: readonly Callee[] = [
  conversions.sortKey,
  conversions.load,
  conversions.store,
  conversions.comparable,
  conversions.modifier,
  conversions.explicitModifier,
  arrayElements,
  loadPointTime,
  comparablePointTime,
  storePointTime,
  'searched',
  'settled',
  'valid shapes',
  'first',
  'collated',
  'single',
  'sized',
  'limit',
  'offset',
  'typed',
  'values with text',
  'stored id',
  'document',
  'tags',
];
const numericKey = sortKeyRoutine(types.numeric)!;

/** Replaces the sort keys of numeric constants by the numbers with which they start. */
function withoutKeys(node: Expression): Expression {
  if (node.type !== 'Array' || node.elements.length === 0) return node;
  const isKey = ['Number', 'Unary', 'String'].includes(node.elements[0]!.type);
  return isKey ? node.elements[0]! : { ...node, elements: node.elements.map(withoutKeys) };
}

/** Prints an argument that is a constant range. Its value is a list of bounds, each with a step that is 0 if it is included. */
function rangeConstant(node: SqlNode, at: number): string | undefined {
  if (node.type !== 'Call' || node.routine.parameterTypes[at]?.subtype === undefined)
    return undefined;
  const range = literalValue(node.arguments[at]!);
  if (!isArray(range)) return undefined;
  if (range.length === 0) return "'empty'";
  const [lower, upper] = range as readonly (readonly [value: Value, step: number])[];
  const [from, to] = [lower![0], upper![0]].map((value) =>
    value === null ? '' : typeof value === 'string' ? value : stringifyJson(value),
  );
  return quoteLiteral(`${lower![1] === 0 ? '[' : '('}${from},${to}${upper![1] === 0 ? ']' : ')'}`);
}

/** The name that the statement gave to a table or a subquery. */
export function aliasOf(variable: string): string | undefined {
  return variable.startsWith('#') ? undefined : variable.replace(/~\d+$/, '');
}

/** The SQL text of an index's field that is a compiled expression. */
export function sqlTextOfField(field: string, collection: CollectionInfo): string {
  return new SqlText(false).ofRow(
    bindRowExpression(parseAttributePath(field).expression!, 'row', collection.columns).value,
    'row',
    collection,
  );
}

/** A row expression as users see it, in the language in which it was declared. */
export function shownExpression(text: string): string {
  return isCompiled(text) ? new SqlText(false).of(readRowExpression(text)) : text;
}

/** Prints the expressions of a plan as SQL. A variable of the plan appears as the expression that it stands for. */
export class SqlText {
  readonly #isQualified: boolean;
  readonly #tables = new Map<string, CollectionInfo>();
  /** By variable, and by `variable[position]` for the columns of a nested pipeline. */
  readonly #values = new Map<string, string>();
  #subplans = 0;

  /** @param isQualified Whether columns have the name of their table. */
  constructor(isQualified: boolean) {
    this.#isQualified = isQualified;
  }

  /** Makes the variables of a node known, after those of its nested pipelines. */
  declare(node: PlanNode): void {
    const values = this.#values;
    if (node.type === 'scan') this.#declareScan(node);
    else if (node.type === 'modify' || node.type === 'upsert')
      this.#tables.set(node.new, node.collection).set(node.old, node.collection);
    else if (node.type === 'let') values.set(node.variable, this.of(node.value));
    else if (node.type === 'count')
      values.set(node.variable, node.words.length === 0 ? 'count(*)' : 'statistics');
    else if (node.type === 'subquery')
      values.set(node.variable, `(${node.once ? 'InitPlan' : 'SubPlan'} ${++this.#subplans})`);
    else if (node.type === 'derived') this.#declareResult(node.variable, node.bodies[0]!);
    else if (node.type === 'join') this.#declareResult(node.variable, node.body);
    else if (node.type === 'function-scan')
      for (const [i, call] of node.calls.entries())
        values.set(`${node.variable}[${i}]`, this.of(call));
    else if (node.type === 'analytic')
      for (const { variable, name, sql, argument } of node.functions)
        values.set(variable, `${this.#aggregate(name, sql, node.inputs[argument]!)} OVER (?)`);
    else if (node.type === 'collect' && node.stage !== 'whole') {
      for (const { variable, value } of node.groups) values.set(variable, this.of(value));
      for (const each of node.aggregates)
        values.set(each.variable, this.#aggregate(each.function, each.sql, each.argument));
      if (node.count !== undefined) values.set(node.count, 'count(*)');
    }
  }

  of(node: Expression): string {
    const text = this.#print(node);
    return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text;
  }

  ofRow(node: Expression, variable: string, collection: CollectionInfo): string {
    this.#tables.set(variable, collection);
    return this.of(node);
  }

  /** A conjunction, without the tests for null that SQL's comparisons imply, also those among `others`. */
  all(conditions: readonly Expression[], others: readonly Expression[] = []): string | undefined {
    const parts = conditions.flatMap(conjuncts).slice(0, 100);
    const compared = [...parts, ...others].flatMap((part) =>
      part.type === 'Binary' && part.right.type !== 'Null' ? [part.left, part.right] : [],
    );
    const isImplied = (part: Expression): boolean =>
      part.type === 'Binary' &&
      ((part.operator === '!=' &&
        part.right.type === 'Null' &&
        compared.some((each) => sameExpression(each, part.left))) ||
        (part.operator === 'IN' &&
          compared.some((each) => sameExpression(attributeWithText(each) ?? part, part.left))));
    const texts = [
      ...new Set(parts.filter((part) => !isImplied(part)).map((part) => this.of(part))),
    ];
    return texts.length > 1 ? `(${texts.join(' AND ')})` : texts[0];
  }

  #declareScan({ variable, collection, access }: ScanNode): void {
    this.#tables.set(variable, collection);
    if ('scoreCall' in access && access.scoreCall !== undefined)
      this.#values.set(access.score!, this.of(access.scoreCall));
    else if (access.type === 'search' && access.score !== undefined)
      this.#values.set(access.score, 'score');
  }

  #declareResult(variable: string, body: Pipeline): void {
    const last = body.at(-1);
    if (last?.type !== 'return') return;
    const { value } = last;
    const table = value.type === 'Reference' ? this.#tables.get(value.name) : undefined;
    if (table !== undefined) this.#tables.set(variable, table);
    else this.#values.set(variable, this.of(value));
    for (const [i, column] of (value.type === 'Array' ? value.elements : []).entries())
      this.#values.set(`${variable}[${i}]`, this.of(column));
  }

  #aggregate(name: string, spec: SqlAggregate | undefined, argument: Expression): string {
    if (name === 'COUNT' || name === 'MIN') return name === 'MIN' ? this.of(argument) : 'count(*)';
    if (name === 'COUNT_DISTINCT') return `count(DISTINCT ${this.of(argument)})`;
    const input =
      spec?.order !== undefined && argument.type === 'Array' ? argument.elements[0]! : argument;
    return `${name.toLowerCase()}(${this.#list(input.type === 'Array' ? input.elements : [input])})`;
  }

  #list(items: readonly Expression[]): string {
    return items.map((item) => this.of(item)).join(', ');
  }

  #print(node: Expression): string {
    const { variable = '', steps = [] } = asAccess(node) ?? {};
    if (this.#tables.has(variable)) return this.#column(variable, steps);
    switch (node.type) {
      case 'Null':
        return 'NULL';
      case 'String':
        return quoteLiteral(node.value);
      case 'Reference':
        if (node.name.startsWith('@'))
          return /^@\d+$/.test(node.name) ? `$${node.name.slice(1)}` : "'…'";
        return this.#values.get(node.name) ?? aliasOf(node.name) ?? 'value';
      case 'Member':
        return `(${this.of(node.object)} -> ${quoteLiteral(node.name)})`;
      case 'Index': {
        const { object, index } = node;
        if (object.type !== 'Reference' || index.type !== 'Number')
          return `${this.of(object)}[${this.of(index)}]`;
        const number = Number(index.value) + 1;
        return (
          this.#values.get(`${object.name}[${index.value}]`) ??
          (object.name === '@all' ? `$${number}` : `column${number}`)
        );
      }
      case 'Array':
        return `ARRAY[${this.#list(node.elements)}]`;
      case 'Expansion':
        return this.of(node.source);
      case 'Binary':
        return this.#binary(node);
      case 'FunctionCall':
        return `${node.name.toLowerCase()}(${this.#list(node.arguments)})`;
      case 'Program':
        return `${node.name}(${this.#list(node.arguments)})`;
      case 'Call':
      case 'Form':
        return this.#call(node);
      default: {
        const value = node.type === 'Object' ? literalValue(node) : undefined;
        return value === undefined ? show(node) : quoteLiteral(stringifyJson(value));
      }
    }
  }

  #column(variable: string, steps: readonly string[]): string {
    const { name, columns, model } = this.#tables.get(variable)!;
    const [first = ''] = steps;
    const isColumn =
      columns !== undefined ||
      first.startsWith('_') ||
      (model === 'timeseries' && /^(time|value)$/.test(first));
    const [column, ...keys] = isColumn
      ? steps
      : [model === 'timeseries' ? 'tags' : 'doc', ...steps];
    const table = quoteIdentifier(aliasOf(variable) ?? name);
    if (column === undefined) return table;
    const start =
      (this.#isQualified ? `${table}.` : '') +
      quoteIdentifier(columns ? columnOfAttribute(column) : column);
    return keys.reduce((text, key) => `(${text} -> ${quoteLiteral(key)})`, start);
  }

  #binary(node: Binary): string {
    const { operator, left } = node;
    const right = isCallOf(left, numericKey) ? withoutKeys(node.right) : node.right;
    if (operator === '&&') return this.all([node])!;
    if (operator === 'IN') return `(${this.of(left)} = ANY (${this.of(right)}))`;
    if (right.type === 'Null' && /^([=!]=|>)$/.test(operator))
      return `(${this.of(left)} IS ${operator === '==' ? '' : 'NOT '}NULL)`;
    if (operator === '==' && right.type === 'Boolean' && !right.value)
      return `(NOT ${this.of(left)})`;
    if (
      left.type === 'FunctionCall' &&
      left.name === 'LENGTH' &&
      right.type === 'Number' &&
      right.value === 0
    )
      return `(${operator === '==' ? 'NOT ' : ''}EXISTS ${this.#list(left.arguments)})`;
    return `(${this.of(left)} ${operators[operator] ?? operator} ${this.of(right)})`;
  }

  #call(node: SqlNode): string {
    const attribute = attributeWithText(node);
    if (attribute?.type === 'Member')
      return `(${this.of(attribute.object)} ->> ${quoteLiteral(attribute.name)})`;
    const texts = node.arguments.map((each, i) => rangeConstant(node, i) ?? this.of(each));
    const [first, second] = texts;
    if (isCallOf(node, ...invisible)) return first!;
    if (node.type === 'Call' && node.routine.signature === conversions.cast)
      return `(${first})::${node.routine.resultType.displayName}`;
    if (isCallOf(node, 'not')) return `(NOT ${first})`;
    if (isCallOf(node, 'in')) return `(${first} = ANY (${second}))`;
    if (isCallOf(node, 'where')) return `${second} WHERE ${first}`;
    if (isCallOf(node, 'case'))
      return `CASE ${texts.map((text, i) => `${i % 2 === 1 ? 'THEN' : i + 1 < texts.length ? 'WHEN' : 'ELSE'} ${text}`).join(' ')} END`;
    const name = node.type === 'Call' ? node.routine.signature.name : node.name;
    const infix = infixForms.get(name) ?? (/^\W+$/.test(name) ? name : undefined);
    if (infix === undefined) return `${name.replaceAll(' ', '_')}(${texts.join(', ')})`;
    return second === undefined ? `(${infix} ${first})` : `(${texts.join(` ${infix} `)})`;
  }
}
