// A query computes with the stored form of floats and times, so that they keep their order and their indexes. It decodes
// them where the difference would show: in its result, in the documents that it writes, and in the arguments of functions
// that inspect or combine values. JSON is decoded when its column is read. `external-values.ts` in `models` lists the encodings.

import type { Expression } from '@themisdb/expression';
import { objectFrom, type Value } from '@themisdb/base';
import { valueToExpression, mapOperands, type Encodings } from '@themisdb/expression';
import {
  call,
  floatTablesOf,
  isSpelled,
  sqlKey,
  type StaticType,
  type StaticTypes,
} from '../plan/static-types.ts';

const revealing =
  /^(TO_(STRING|BOOL|ARRAY|LIST)|CONCAT(_SEPARATOR)?|JSON_STRINGIFY|TYPENAME|IS_(BOOL|STRING)|MERGE(_RECURSIVE)?|VALUES?|ENTRIES|MATCHES|ZIP|TRANSLATE|REPLACE_NTH)$/;
const combining =
  /^(NOT_NULL|FIRST_(LIST|DOCUMENT)|UNION(_DISTINCT)?|(INTER|OUTER)SECTION|INTERLEAVE|APPEND|PUSH|UNSHIFT)$/;
/** Nested types can share their parts, so their size can be exponential in that of the query. */
const partsMax = 100_000;

/** Inserts the conversions between the stored and the external values of one query. */
export class ExternalValues {
  readonly #types: StaticTypes;
  readonly #hasSqlColumns: () => boolean;
  #parts = 0;

  /** @param hasSqlColumns Whether any table has a column that SQL has declared. */
  constructor(types: StaticTypes, hasSqlColumns: () => boolean) {
    this.#types = types;
    this.#hasSqlColumns = hasSqlColumns;
  }

  /** Returns the expression for the external form of a value. */
  readonly of = (node: Expression): Expression => {
    const encodings = this.#encodingsOf(this.#types.of(node));
    if (encodings === undefined || isDecoded(node)) return node;
    if (node.type === 'Object' || node.type === 'Array') return mapOperands(node, this.of);
    // Only the whole row tells which table it belongs to.
    if (Array.isArray(encodings) && node.type === 'Member')
      return { ...node, object: this.of(node.object) };
    return call('external', node, valueToExpression(encodings, node.span));
  };

  /** Rewrites an operation whose operands are bound. */
  apply(node: Expression): Expression {
    if (!this.#types.isActive || !this.#hasSqlColumns()) return node;
    switch (node.type) {
      case 'Member':
      case 'Index': {
        const isComputed = node.type === 'Index' && !/^(String|Number)$/.test(node.index.type);
        const access = {
          ...node,
          object: isComputed ? this.of(node.object) : this.#indexable(node.object),
        };
        const type = this.#types.of(access);
        return type === 'json-text' || type === 'jsonb' || type === 'maybe-json'
          ? this.of(access)
          : access;
      }
      case 'Expansion':
      case 'ArrayTest':
        return { ...node, source: this.#indexable(node.source) };
      case 'Binary':
      case 'ArrayComparison': {
        const { left, right, operator } = node;
        if (operator === '||' || operator === '&&') return mapOperands(node, this.of);
        if (!/^([=!]=|[<>]=?|(NOT )?IN)$/.test(operator)) return node;
        return { ...node, left: this.#compared(left, right), right: this.#compared(right, left) };
      }
      case 'Array':
        return this.#combined(node, node.elements);
      case 'Ternary':
        return this.#combined(node, [node.then ?? node.condition, node.otherwise]);
      case 'Object':
        return node.properties.every(({ type }) => type === 'NamedProperty')
          ? node
          : mapOperands(node, this.of);
      case 'FunctionCall':
        if (node.name === 'JSON_TEXT')
          return mapOperands(node, (each) => (isDecoded(each) ? each.arguments[0]! : each));
        if (revealing.test(node.name)) return mapOperands(node, this.of);
        if (node.name.startsWith('GEO_')) return mapOperands(node, (each) => this.#indexable(each));
        return combining.test(node.name) ? this.#combined(node, node.arguments) : node;
      default:
        return node;
    }
  }

  /** Operands of different types lose their types when they are combined. */
  #combined(node: Expression, operands: readonly Expression[]): Expression {
    const types = operands
      .filter(({ type }) => type !== 'Null')
      .map((each) => this.#types.of(each));
    if (new Set(types).size <= 1) return node;
    return mapOperands(node, this.of);
  }

  /** Removes the decoding of a jsonb column, which only matters if the whole value is null. */
  #indexable(node: Expression): Expression {
    const column = isDecoded(node) ? node.arguments[0]! : node;
    return this.#types.of(column) === 'jsonb' ? column : node;
  }

  #compared(node: Expression, other: Expression): Expression {
    const [own, wanted] = [this.#types.of(node), this.#types.of(other)];
    if (node.type !== 'Null' && other.type !== 'Null') {
      if (isSpelled(own, 'interval')) return sqlKey(node, own);
      if (isSpelled(wanted) && !isSpelled(own)) return sqlKey(node, wanted);
    }
    const encoding = this.#encodingsOf(wanted);
    if ((encoding === 'float' || encoding === 'time') && mayBeExternal(node))
      return call('ordered', node, valueToExpression(encoding, node.span));
    return other.type === 'Null' ? node : this.#indexable(node);
  }

  #encodingsOf(type: StaticType): Encodings | undefined {
    if (type === undefined || !this.#hasSqlColumns()) return undefined;
    if (typeof type === 'string') return scalarEncodings[type] ?? floatTablesOf(type);
    if (++this.#parts > partsMax) return undefined;
    const entries = [...(type.attributes ?? [])].flatMap(([name, part]): [string, Value][] => {
      const encodings = this.#encodingsOf(part);
      return encodings === undefined ? [] : [[name, encodings]];
    });
    return entries.length === 0
      ? this.#encodingsOf(type.element)
      : (objectFrom(Object.fromEntries(entries)) as Encodings);
  }
}

const scalarEncodings: Readonly<Record<string, Encodings>> = {
  float: 'float',
  date: 'time',
  timestamp: 'time',
  'json-text': 'json',
  jsonb: 'json',
  'maybe-timestamp': 'time or json',
  'maybe-encoded': 'time or json',
  'maybe-json': 'time or json',
};

function isDecoded(
  node: Expression,
): node is Extract<Expression, { type: 'FunctionCall' }> & { name: 'external' } {
  return node.type === 'FunctionCall' && node.name === 'external';
}

/** Whether an operand is a parameter or a literal that can be the external form of a float or a time. */
function mayBeExternal(node: Expression): boolean {
  if (node.type === 'Array') return node.elements.some(mayBeExternal);
  return node.type === 'String'
    ? /^[+-]/.test(node.value)
    : node.type === 'Reference' && node.name.startsWith('@');
}
