// AQL values are JSON, so a timestamp, a decimal or a byte string looks like any string or number at run time. The
// binder therefore infers which expressions hold the values of such columns, and rewrites the operations on them.

import type { Span } from '@themisdb/aql';
import type { Expression, FunctionCall } from '@themisdb/expression';
import { isWideDecimal } from '@themisdb/protocol';
import type { CollectionInfo, ColumnSpec } from '@themisdb/catalog';
import { encodingOf, type Encoding } from '@themisdb/models';
import { valueToExpression } from '@themisdb/expression';
import type { PlanAggregate } from './node.ts';

/**
 * A `short-decimal` has at most 15 digits and is always a number. A `decimal` is a number or a string,
 * and is compared through a sort key.
 */
type Scalar =
  | 'timestamp'
  | 'milliseconds'
  | 'bytes'
  | 'uuid'
  | 'short-decimal'
  | 'decimal'
  | Encoded
  | Spelled
  | Enum
  | Ambiguous;

/** See `ExternalValues`. `float of a,b` is an attribute that is a float if its row is from one of these tables. */
type Encoded =
  'float' | 'date' | 'json-text' | 'jsonb' | 'maybe-encoded' | 'maybe-json' | `float of ${string}`;

/** A type of SQL whose values have several spellings, with its modifier. */
type Spelled = `sql ${string} ${number}`;

/** An enum type of SQL, with its labels as JSON. */
type Enum = `enum ${string}`;

/**
 * The type of a value that may or may not come from a typed column. Operations on it are not rewritten,
 * and raise a warning.
 */
type Ambiguous = 'maybe-decimal' | 'maybe-timestamp';

/** An array, an object, or a value that can be either. */
interface Composite {
  readonly element?: StaticType;
  readonly attributes?: ReadonlyMap<string, StaticType>;
}

/** The inferred type of an expression. Undefined if the type is unknown or needs no special treatment. */
export type StaticType = Scalar | Composite | undefined;

/**
 * The name under which the static type of an array element is recorded while the expression after a
 * `[*]` is bound. No real variable can have this name.
 */
export const expansionItem = '[*]';

export function rowType(columns: readonly ColumnSpec[] = []): StaticType {
  return objectOf(
    columns.map((column) => {
      const { name, type } = column;
      if (type === 'decimal') return [name, isWideDecimal(column) ? type : 'short-decimal'];
      const encoding = type === 'timestamp' ? undefined : encodingOf(column);
      if (encoding === 'json') return [name, column.sql!.type === 'jsonb' ? 'jsonb' : 'json-text'];
      if (encoding !== undefined) {
        const own = encodedType(encoding);
        return [name, type === 'array' ? arrayOf(own) : own];
      }
      if (column.sql !== undefined && /^(interval|time|bpchar)$/.test(column.sql.type))
        return [name, `sql ${column.sql.type} ${column.sql.typmod ?? -1}`];
      if (column.sql?.enum !== undefined) {
        const own: Enum = `enum ${JSON.stringify(column.sql.enum.labels)}`;
        return [name, type === 'array' ? arrayOf(own) : own];
      }
      // SQL's numeric without a precision is stored as text.
      if (column.sql?.type === 'numeric') return [name, 'decimal'];
      return [name, type === 'timestamp' || type === 'bytes' || type === 'uuid' ? type : undefined];
    }),
  );
}

function encodedType(encoding: Encoding): StaticType {
  if (typeof encoding === 'object')
    return objectOf([...encoding].map(([name, part]) => [name, encodedType(part)]));
  return encoding === 'time' ? 'date' : encoding === 'json' ? 'json-text' : encoding;
}

export function arrayOf(element: StaticType): StaticType {
  return element && { element };
}

export function elementOf(type: StaticType, levels = 1): StaticType {
  if (typeof type !== 'object') return undefined;
  return (levels > 1 ? elementOf(type.element, levels - 1) : undefined) ?? type.element;
}

/** The type of a value that is either a row or an array of rows. */
export function oneOrMany(row: StaticType): StaticType {
  return typeof row === 'object' ? { ...row, element: row } : undefined;
}

/**
 * Returns the static type of an entity that may come from any of the collections. A column that only
 * some of them have keeps its type, because in the others it reads as null.
 */
export function entityType(
  collections: readonly Pick<CollectionInfo, 'name' | 'columns'>[],
): StaticType {
  const types = new Map<string, StaticType>();
  const floats = new Map<string, string[]>();
  for (const { name: table, columns = [] } of collections) {
    const row = attributesOf(rowType(columns));
    for (const { name } of columns) {
      const type = row?.get(name);
      if ((elementOf(type) ?? type) === 'float')
        floats.set(name, [...(floats.get(name) ?? []), table]);
      types.set(name, types.has(name) ? eitherScalar(types.get(name), type) : type);
    }
  }
  const isOpen = collections.some(({ columns }) => columns === undefined);
  return objectOf(
    [...types].map(([name, type]) => [
      name,
      (isOpen ? eitherScalar(type) : type) ??
        (floats.has(name) ? `float of ${floats.get(name)!.join()}` : undefined),
    ]),
  );
}

export function floatTablesOf(type: Scalar): string[] | undefined {
  return type.startsWith('float of ') ? type.slice('float of '.length).split(',') : undefined;
}

export function objectOf(entries: readonly (readonly [string, StaticType])[]): StaticType {
  const typed = [...new Map(entries)].filter(([, type]) => type !== undefined);
  return typed.length === 0 ? undefined : { attributes: new Map(typed) };
}

export function attributesOf(type: StaticType): Composite['attributes'] {
  return typeof type === 'object' ? type.attributes : undefined;
}

/** The type of a value that has one of two types, ignoring their elements and attributes. */
function eitherScalar(a: StaticType, b?: StaticType): StaticType {
  if (a === b) return a;
  if (isDecimal(a) && isDecimal(b)) return 'decimal';
  const names = [a, b]
    .map((type) => (elementOf(type) === 'date' ? 'date' : type))
    .filter((type) => typeof type === 'string' && !isEnum(type) && !floatTablesOf(type))
    .map(String)
    .join();
  if (names.includes('decimal')) return 'maybe-decimal';
  if (names.includes('timestamp')) return 'maybe-timestamp';
  if (/json-text|maybe-json/.test(names)) return 'maybe-json';
  return /date|jsonb|encoded/.test(names) ? 'maybe-encoded' : undefined;
}

export function isEnum(type: StaticType): type is Enum {
  return typeof type === 'string' && type.startsWith('enum ');
}

export function isSpelled(type: StaticType, name = ''): type is Spelled {
  return typeof type === 'string' && type.startsWith(`sql ${name}`);
}

export function sqlKey(value: Expression, type: Spelled): Expression {
  return call('sql_key', value, valueToExpression(type, value.span));
}

/** Calls a function that takes a value and the labels of its type. */
function enumCall(name: string, value: Expression, type: Enum): Expression {
  return call(
    name,
    value,
    valueToExpression(JSON.parse(type.slice('enum '.length)) as string[], value.span),
  );
}

/** Attributes are left out, so that joins on the time of a point keep their indexes. */
function mayBeDateText(node: Expression): boolean {
  if (node.type === 'Array') return node.elements.some(mayBeDateText);
  return (
    node.type === 'String' ||
    node.type === 'Reference' ||
    (node.type === 'FunctionCall' && /^(NOW|UTC_|DATE_(?!NOW|TIMESTAMP))/.test(node.name))
  );
}

function isDecimal(type: StaticType): boolean {
  return type === 'decimal' || type === 'short-decimal';
}

const operators: Readonly<Record<string, string>> = {
  '+': 'decimal_add',
  '-': 'decimal_subtract',
  '*': 'decimal_multiply',
  '/': 'decimal_divide',
  '%': 'decimal_modulo',
};
const comparison = /^([=!]=|[<>]=?|(NOT )?IN)$/;
/** For each function that compares its leading arguments with each other, the number of those arguments. */
const comparedArguments: Readonly<Record<string, number>> = {
  IN_RANGE: 3,
  POSITION: 2,
  CONTAINS_ARRAY: 2,
};
const ofDecimal = /^(ABS|ROUND|FLOOR|CEIL)$/;
const givesDecimal = /^(TO_DECIMAL|DECIMAL_ROUND|decimal_(?!key|number|sorted).*)$/;
const givesElement = /^(FIRST|LAST|NTH|MIN|MAX)$/;
const keepsType =
  /^(UNIQUE|SORTED|SORTED_UNIQUE|(decimal|enum)_sorted|REVERSE|SLICE|POP|SHIFT|MINUS|REMOVE_(NTH|VALUES?)|(KEEP|UNSET)(_RECURSIVE)?|NOOPT|NOEVAL)$/;
const joinsTypes =
  /^(NOT_NULL|FIRST_(LIST|DOCUMENT)|UNION|UNION_DISTINCT|(INTER|OUTER)SECTION|INTERLEAVE)$/;
/** The aggregates and functions whose result depends on whether their argument holds decimals. */
const dependsOnType = /^(SUM|AVG|AVERAGE|MIN|MAX|SORTED(_UNIQUE)?|ABS|ROUND|FLOOR|CEIL)$/;
/**
 * The limit on the number of steps spent merging static types. Nested types can share their parts, so
 * merging could otherwise take exponential time.
 */
const mergesMax = 100_000;

/** For each column type, the function that converts the other operand of a comparison to that type. */
const conversions = {
  'short-decimal': 'decimal_number',
  timestamp: 'UTC_TIMESTAMP',
  bytes: 'bytes',
  uuid: 'uuid',
} as const;

/** The types of one query's variables and bound expressions. */
export class StaticTypes {
  readonly #variables = new Map<string, StaticType>();
  readonly #known = new Map<Expression, StaticType>();
  /** False until the first typed expression is seen. Most queries have none, and skip type inference. */
  #isActive = false;
  #merges = 0;
  readonly #describeAmbiguous: ((type: Ambiguous, span: Span) => string) | undefined;

  /** @param describeAmbiguous Words the error for an operand whose type matters to its operation but cannot be determined. */
  constructor(describeAmbiguous?: (type: Ambiguous, span: Span) => string) {
    this.#describeAmbiguous = describeAmbiguous;
  }

  get isActive(): boolean {
    return this.#isActive;
  }

  declare(variable: string, type: StaticType): void {
    this.#isActive ||= type !== undefined;
    if (this.#isActive) this.#variables.set(variable, type);
  }

  /** Runs `bind` with `type` temporarily assigned to an inline variable. */
  within<T>(variable: string, type: StaticType, bind: () => T): T {
    const outer = this.#variables.get(variable);
    this.declare(variable, type);
    const result = bind();
    this.declare(variable, outer);
    return result;
  }

  of(node: Expression): StaticType {
    if (!this.#isActive) return undefined;
    if (!this.#known.has(node)) this.#known.set(node, this.#infer(node));
    return this.#known.get(node);
  }

  /**
   * Rewrites an operation according to the types of its operands. The operands must already be
   * rewritten.
   */
  apply(node: Expression): Expression {
    this.#isActive ||= node.type === 'FunctionCall' && givesDecimal.test(node.name);
    if (!this.#isActive) return node;
    const typed = this.#rewrite(node);
    // Infer and cache the type now, while the types of the inline variables are still in scope.
    this.of(typed);
    return typed;
  }

  /** Returns an expression with the value of `node` that is false for a zero, although a wide decimal is a string. */
  asCondition(node: Expression): Expression {
    return this.#scalarOf(node) === 'decimal' ? call('decimal_condition', node) : node;
  }

  /** Returns the expression by which the values of `node` must be sorted and grouped. */
  sortKey(node: Expression): Expression {
    return this.#scalarOf(node) === 'decimal' ? call('decimal_key', node) : this.#guarded(node);
  }

  /** Like `sortKey`, for a query. An index holds the labels of an enum, but a query sorts them as they were declared. */
  orderKey(node: Expression): Expression {
    const type = this.#scalarOf(node);
    if (isSpelled(type, 'interval')) return sqlKey(node, type);
    return isEnum(type) ? enumCall('enum_key', node, type) : this.sortKey(node);
  }

  /** Chooses the aggregate function for the type of its argument, and declares the result. */
  aggregate(aggregate: PlanAggregate): PlanAggregate {
    const { variable, function: name, argument } = aggregate;
    const type = this.of(argument);
    const exact = exactAggregate(name, type);
    if (exact !== undefined) this.declare(variable, 'decimal');
    else if (name === 'MIN' || name === 'MAX') this.declare(variable, type);
    else if (/^(PUSH|(SORTED_)?UNIQUE)$/.test(name)) this.declare(variable, arrayOf(type));
    if (name.startsWith('COUNT_')) return { ...aggregate, argument: this.sortKey(argument) };
    const guarded = dependsOnType.test(name) ? this.#guarded(argument) : argument;
    return { ...aggregate, function: exact ?? name, argument: guarded };
  }

  #rewrite(node: Expression): Expression {
    switch (node.type) {
      case 'Member':
      case 'Index':
        return this.of(node.object) === 'json-text'
          ? {
              ...node,
              object: call('external', node.object, valueToExpression('json', node.span)),
            }
          : node;
      case 'ArrayComparison':
        return this.#comparison(node);
      case 'Binary': {
        const { operator, left, right } = node;
        if (comparison.test(operator)) return this.#comparison(node);
        const name = operators[operator];
        if (name === undefined) return node;
        if (isDecimal(this.of(left)) || isDecimal(this.of(right))) return call(name, left, right);
        return { ...node, left: this.#guarded(left), right: this.#guarded(right) };
      }
      case 'Unary':
        if (node.operator === '!') return { ...node, operand: this.asCondition(node.operand) };
        if (!isDecimal(this.of(node.operand)))
          return { ...node, operand: this.#guarded(node.operand) };
        return call(
          operators[node.operator]!,
          { type: 'Number', span: node.span, value: 0 },
          node.operand,
        );
      case 'FunctionCall':
        return this.#rewriteCall(node);
      default:
        return node;
    }
  }

  #rewriteCall(node: FunctionCall): Expression {
    const { name, arguments: operands } = node;
    if (/^(TO_BOOL|ASSERT|WARN)$/.test(name) && operands.length > 0)
      return { ...node, arguments: operands.with(0, this.asCondition(operands[0]!)) };
    const compared = comparedArguments[name];
    if (compared !== undefined) {
      const converted = this.#comparable(operands.slice(0, compared), name === 'IN_RANGE');
      return { ...node, arguments: [...converted, ...operands.slice(compared)] };
    }
    const type = operands[0] && this.of(operands[0]);
    if (
      type !== undefined &&
      dependsOnType.test(name) &&
      this.#scalarOf(operands[0]!) === 'maybe-decimal'
    )
      return { ...node, arguments: operands.with(0, this.#guarded(operands[0]!)) };
    const element = elementOf(type);
    if (isEnum(element) && /^SORTED(_UNIQUE)?$/.test(name))
      return enumCall('enum_sorted', node, element);
    if (isEnum(element) && /^(MIN|MAX)$/.test(name)) {
      const present = call('REMOVE_VALUE', operands[0]!, { type: 'Null', span: node.span });
      return call(name === 'MIN' ? 'FIRST' : 'LAST', enumCall('enum_sorted', present, element));
    }
    if (ofDecimal.test(name) && isDecimal(type))
      return { ...node, name: `decimal_${name.toLowerCase()}` };
    if (elementOf(type) === 'decimal' && /^SORTED(_UNIQUE)?$/.test(name))
      return call('decimal_sorted', name === 'SORTED' ? operands[0]! : node);
    const exact = exactAggregate(name, elementOf(type));
    return exact === undefined ? node : { ...node, name: exact };
  }

  /** Converts the operands of a comparison. Leaves a column as it is where possible, so that its indexes remain usable. */
  #comparable(operands: readonly Expression[], isOrdering: boolean): readonly Expression[] {
    const types = operands.map((node) => this.#scalarOf(node));
    const ordered = isOrdering ? types.find(isEnum) : undefined;
    if (ordered !== undefined) return operands.map((node) => enumCall('enum_key', node, ordered));
    for (const [type, name] of Object.entries(conversions)) {
      if (!types.includes(type as Scalar)) continue;
      // An attribute that is compared with a UUID column is not converted, so that a join can still use
      // its index.
      return operands.map((node, i) =>
        types[i] === type || node.type === 'Null' || (type === 'uuid' && node.type === 'Member')
          ? node
          : call(name, node),
      );
    }
    if (types.includes('milliseconds'))
      return operands.map((node) => (mayBeDateText(node) ? call('milliseconds', node) : node));
    if (types.includes('decimal')) return operands.map((node) => call('decimal_key', node));
    if (operands.some(({ type }) => type === 'Null')) return operands;
    const hasTimestamp = operands.some(
      (node) => node.type === 'FunctionCall' && node.name === 'UTC_TIMESTAMP',
    );
    return operands.map((node) =>
      this.#guarded(hasTimestamp ? node : this.#guarded(node, 'maybe-timestamp')),
    );
  }

  #comparison<T extends Record<'left' | 'right', Expression> & { readonly operator: string }>(
    node: T,
  ): T {
    const [left, right] = this.#comparable([node.left, node.right], /^[<>]/.test(node.operator));
    return { ...node, left, right };
  }

  /** As plain JSON, "10.00" would precede "9.00". The query therefore fails when it meets a text that such a column could hold. */
  #guarded(operand: Expression, type: Ambiguous = 'maybe-decimal'): Expression {
    if (this.#describeAmbiguous === undefined || this.#scalarOf(operand) !== type) return operand;
    const { span } = operand;
    const name = type === 'maybe-decimal' ? 'not_decimal' : 'not_timestamp';
    return call(name, operand, valueToExpression(this.#describeAmbiguous(type, span), span));
  }

  /** The type of a value, or of the elements of an array. */
  #scalarOf(node: Expression): StaticType {
    const type = this.of(node);
    return elementOf(type) ?? type;
  }

  #infer(node: Expression): StaticType {
    switch (node.type) {
      case 'Reference':
        return this.#variables.get(node.name);
      case 'ExpansionItem':
        return this.#variables.get(expansionItem);
      case 'Member':
        return attributesOf(this.of(node.object))?.get(node.name);
      case 'Index':
        if (node.index.type === 'String')
          return attributesOf(this.of(node.object))?.get(node.index.value);
        return elementOf(this.of(node.object)) ?? this.#anyAttribute(node.object);
      case 'Expansion':
        return arrayOf(this.of(node.body));
      case 'Array':
        return arrayOf(this.#common(node.elements));
      case 'Object':
        return objectOf(
          node.properties.flatMap((each) =>
            each.type === 'NamedProperty' ? [[each.name, this.of(each.value)] as const] : [],
          ),
        );
      case 'Ternary':
        return this.#common([node.then ?? node.condition, node.otherwise]);
      case 'Binary':
        return node.operator === '||' ? this.#common([node.left, node.right]) : undefined;
      case 'FunctionCall':
        return this.#inferCall(node);
      default:
        return undefined;
    }
  }

  #inferCall({ name, arguments: operands }: FunctionCall): StaticType {
    if (givesDecimal.test(name)) return 'decimal';
    if (joinsTypes.test(name)) return this.#common(operands);
    if (/^MERGE(_RECURSIVE)?$/.test(name))
      return objectOf(operands.flatMap((each) => [...(attributesOf(this.of(each)) ?? [])]));
    const [head, added] = operands;
    if (head === undefined) return undefined;
    const first = this.of(head);
    if (name === 'external') return this.#decoded(first);
    if (name === 'VALUES') return arrayOf(this.#anyAttribute(head));
    if (name === 'TO_ARRAY') return arrayOf(elementOf(first) ?? this.#anyAttribute(head) ?? first);
    if (added !== undefined && /^(APPEND|PUSH|UNSHIFT)$/.test(name)) {
      const isList = name === 'APPEND' && (added.type === 'Array' || !!elementOf(this.of(added)));
      return this.#common([
        head,
        isList ? added : { type: 'Array', span: added.span, elements: [added] },
      ]);
    }
    if (name === 'FLATTEN') return arrayOf(elementOf(first, 2));
    if (givesElement.test(name)) return elementOf(first);
    return keepsType.test(name) ? first : undefined;
  }

  #decoded(type: StaticType): StaticType {
    if (typeof type !== 'object')
      return /^(float|date|json|maybe-(json|encoded))/.test(type ?? '') ? undefined : type;
    if (++this.#merges > mergesMax) return undefined;
    const object = objectOf(
      [...(type.attributes ?? [])].map(([name, part]) => [name, this.#decoded(part)]),
    );
    const element = this.#decoded(type.element);
    return element === undefined ? object : { ...(object as Composite | undefined), element };
  }

  /** The type of an attribute whose name is computed. */
  #anyAttribute(object: Expression): StaticType {
    const types = [...(attributesOf(this.of(object))?.values() ?? [])];
    return types.reduce((all, type) => this.#either(all, type), undefined);
  }

  /**
   * Infers the type of a value that may come from any of `nodes`, such as the branches of a ternary
   * operator. A mixture of decimals with constants or parameters has the type `decimal`.
   */
  #common(nodes: readonly Expression[]): StaticType {
    const present = nodes.filter((node) => !isEmpty(node));
    const types = present.map((node) => this.of(node));
    const fits = (node: Expression, i: number): boolean =>
      isDecimal(types[i]) ||
      /^(Number|String|Unary)$/.test(node.type) ||
      (node.type === 'Reference' && node.name.startsWith('@'));
    const type = types.reduce((all, each) => this.#either(all, each), types[0]);
    return type === 'maybe-decimal' && present.every(fits) ? 'decimal' : type;
  }

  /** The type of a value that has one of two types. */
  #either(a: StaticType, b: StaticType): StaticType {
    if (a === b || (typeof a !== 'object' && typeof b !== 'object')) return eitherScalar(a, b);
    if (++this.#merges > mergesMax) return undefined;
    const [ofA, ofB] = [attributesOf(a), attributesOf(b)];
    const names = [...new Set([...(ofA?.keys() ?? []), ...(ofB?.keys() ?? [])])];
    this.#merges += names.length;
    const object = objectOf(names.map((n) => [n, this.#either(ofA?.get(n), ofB?.get(n))]));
    const element = this.#either(elementOf(a), elementOf(b));
    return element === undefined ? object : { ...(object as Composite | undefined), element };
  }
}

/** Whether an expression is `null`, `[]` or `{}`, which fit every type. */
function isEmpty(node: Expression): boolean {
  if (node.type === 'Array') return node.elements.length === 0;
  return node.type === 'Object' ? node.properties.length === 0 : node.type === 'Null';
}

function exactAggregate(name: string, type: StaticType): string | undefined {
  const isExact = /^(MIN|MAX)$/.test(name)
    ? type === 'decimal'
    : isDecimal(type) && /^(SUM|AVG|AVERAGE)$/.test(name);
  return isExact ? `decimal_${name === 'AVG' ? 'average' : name.toLowerCase()}` : undefined;
}

export function call(name: string, ...operands: readonly Expression[]): Expression {
  return { type: 'FunctionCall', span: operands[0]!.span, name, arguments: operands };
}

/**
 * Strips the type conversion that was added to an operand of a comparison. This is safe for null checks,
 * because a conversion returns null only for null.
 */
export function withoutConversion(node: Expression): Expression {
  const isConversion =
    node.type === 'FunctionCall' &&
    /^(decimal_(key|number)|UTC_TIMESTAMP|bytes|ordered)$/.test(node.name);
  return isConversion ? withoutConversion(node.arguments[0]!) : node;
}
