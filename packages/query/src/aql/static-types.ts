// AQL values are JSON, so a timestamp, a decimal or a byte string looks like any string or number at run time. The
// binder therefore infers which expressions hold the values of such columns, and rewrites the operations on them.

import type { Expression, FunctionCall } from '@themisdb/aql';
import { isWideDecimal } from '@themisdb/protocol';
import type { ColumnSpec } from '@themisdb/storage';
import type { PlanAggregate } from '../plan/node.ts';

/** A `short-decimal` is a number of at most 15 digits. A `decimal` is a number or a string, and has a sort key. */
type Scalar = 'timestamp' | 'bytes' | 'uuid' | 'short-decimal' | 'decimal';

/** Undefined for values that need no special treatment, or of which nothing is known. */
export type StaticType =
  | Scalar
  | { readonly element: StaticType }
  | { readonly attributes: ReadonlyMap<string, StaticType> }
  | undefined;

/** The name under which the element of the innermost `[*]` has its type. */
export const expansionItem = '[*]';

export function rowType(columns: readonly ColumnSpec[] = []): StaticType {
  return objectOf(
    columns.map((column) => {
      const { name, type } = column;
      if (type === 'decimal') return [name, isWideDecimal(column) ? type : 'short-decimal'];
      return [name, type === 'timestamp' || type === 'bytes' || type === 'uuid' ? type : undefined];
    }),
  );
}

export function arrayOf(element: StaticType): StaticType {
  return element && { element };
}

export function elementOf(type: StaticType, levels = 1): StaticType {
  if (typeof type !== 'object' || !('element' in type)) return undefined;
  return (levels > 1 ? elementOf(type.element, levels - 1) : undefined) ?? type.element;
}

function objectOf(entries: readonly (readonly [string, StaticType])[]): StaticType {
  const typed = [...new Map(entries)].filter(([, type]) => type !== undefined);
  return typed.length === 0 ? undefined : { attributes: new Map(typed) };
}

function attributesOf(type: StaticType): ReadonlyMap<string, StaticType> | undefined {
  return typeof type === 'object' && 'attributes' in type ? type.attributes : undefined;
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
const ofDecimal = /^(ABS|ROUND|FLOOR|CEIL)$/;
const givesDecimal = /^(TO_DECIMAL|DECIMAL_ROUND|decimal_(?!key|number|sorted).*)$/;
const givesElement = /^(FIRST|LAST|NTH|MIN|MAX)$/;
const keepsType =
  /^(UNIQUE|SORTED|SORTED_UNIQUE|decimal_sorted|REVERSE|SLICE|POP|SHIFT|MINUS|REMOVE_(NTH|VALUES?)|KEEP|UNSET|NOOPT|NOEVAL)$/;
const joinsTypes = /^(NOT_NULL|UNION|UNION_DISTINCT|INTERSECTION)$/;

/** The function that brings the other operand of a comparison into the form of a column. */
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
  /** False until the first type appears, which in most queries is never. */
  #isActive = false;

  declare(variable: string, type: StaticType): void {
    this.#isActive ||= type !== undefined;
    if (this.#isActive) this.#variables.set(variable, type);
  }

  /** Runs `bind` while an inline variable has a type. */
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

  /** Rewrites an operation for the types of its operands, which have been rewritten already. */
  apply(node: Expression): Expression {
    this.#isActive ||= node.type === 'FunctionCall' && givesDecimal.test(node.name);
    if (!this.#isActive) return node;
    const typed = this.#rewrite(node);
    // Inline variables have their types only now.
    this.of(typed);
    return typed;
  }

  /** Returns an expression that sorts and groups as the values of `node` should. */
  sortKey(node: Expression): Expression {
    return this.#scalarOf(node) === 'decimal' ? call('decimal_key', node) : node;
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
    return { ...aggregate, function: exact ?? name };
  }

  #rewrite(node: Expression): Expression {
    switch (node.type) {
      case 'ArrayComparison':
        return { ...node, ...this.#comparable(node.left, node.right) };
      case 'Binary': {
        const { operator, left, right } = node;
        if (comparison.test(operator)) return { ...node, ...this.#comparable(left, right) };
        const name = operators[operator];
        const isExact = isDecimal(this.of(left)) || isDecimal(this.of(right));
        return name !== undefined && isExact ? call(name, left, right) : node;
      }
      case 'Unary':
        if (node.operator === '!' || !isDecimal(this.of(node.operand))) return node;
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
    const type = operands[0] && this.of(operands[0]);
    if (ofDecimal.test(name) && isDecimal(type))
      return { ...node, name: `decimal_${name.toLowerCase()}` };
    if (elementOf(type) === 'decimal' && /^SORTED(_UNIQUE)?$/.test(name))
      return call('decimal_sorted', name === 'SORTED' ? operands[0]! : node);
    const exact = exactAggregate(name, elementOf(type));
    return exact === undefined ? node : { ...node, name: exact };
  }

  /** Leaves a column as it is where that is possible, so that its indexes remain usable. */
  #comparable(left: Expression, right: Expression): Record<'left' | 'right', Expression> {
    const [a, b] = [this.#scalarOf(left), this.#scalarOf(right)];
    for (const [type, name] of Object.entries(conversions)) {
      if (a !== type && b !== type) continue;
      // A join of a UUID with a key or a string column must keep its index.
      const convert = (node: Expression, own: StaticType): Expression =>
        own === type || node.type === 'Null' || (type === 'uuid' && node.type === 'Member')
          ? node
          : call(name, node);
      return { left: convert(left, a), right: convert(right, b) };
    }
    if (a !== 'decimal' && b !== 'decimal') return { left, right };
    return { left: call('decimal_key', left), right: call('decimal_key', right) };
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
        return node.index.type === 'String'
          ? attributesOf(this.of(node.object))?.get(node.index.value)
          : elementOf(this.of(node.object));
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
    if (name === 'MERGE')
      return objectOf(operands.flatMap((each) => [...(attributesOf(this.of(each)) ?? [])]));
    const first = operands[0] && this.of(operands[0]);
    if (name === 'FLATTEN') return arrayOf(elementOf(first, 2));
    if (givesElement.test(name)) return elementOf(first);
    return keepsType.test(name) ? first : undefined;
  }

  /** The type of a value that is one of `nodes`. A decimal beside a constant or a parameter is still a decimal. */
  #common(nodes: readonly Expression[]): StaticType {
    const present = nodes.filter(({ type }) => type !== 'Null');
    const types = present.map((node) => this.of(node));
    const [first] = types;
    if (types.every((type) => isSameType(type, first))) return first;
    const fits = (node: Expression, i: number): boolean =>
      isDecimal(types[i]) ||
      /^(Number|String|Unary)$/.test(node.type) ||
      (node.type === 'Reference' && node.name.startsWith('@'));
    return types.some(isDecimal) && present.every(fits) ? 'decimal' : undefined;
  }
}

function isSameType(a: StaticType, b: StaticType): boolean {
  if (a === b || typeof a !== 'object' || typeof b !== 'object') return a === b;
  if ('element' in a) return isSameType(a.element, elementOf(b));
  // Only one level is compared, because types may share parts and would take exponential time.
  const others = attributesOf(b);
  return [...a.attributes].every(([name, type]) => type === others?.get(name));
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

/** Strips the conversion that a comparison put around an operand. The result is null exactly if the operand is. */
export function withoutConversion(node: Expression): Expression {
  const isConversion =
    node.type === 'FunctionCall' && /^(decimal_(key|number)|UTC_TIMESTAMP|bytes)$/.test(node.name);
  return isConversion ? node.arguments[0]! : node;
}
