import { makeObject, type Value } from '@themisdb/base';
import type { Expression } from '../tree/expression.ts';
import { subtract } from '../runtime/exact.ts';

/** The value of an expression that consists only of literals, or undefined for other expressions. */
export function literalValue(node: Expression): Value | undefined {
  switch (node.type) {
    case 'Null':
      return null;
    case 'Boolean':
    case 'Number':
    case 'String':
      return node.value;
    case 'Unary':
      return node.operator === '-' && node.operand.type === 'Number'
        ? subtract(0, node.operand.value)
        : undefined;
    case 'Array': {
      const values: Value[] = [];
      for (const element of node.elements) {
        const value = literalValue(element);
        if (value === undefined) return undefined;
        values.push(value);
      }
      return values;
    }
    case 'Object': {
      const out = makeObject();
      for (const property of node.properties) {
        const value = property.type === 'NamedProperty' ? literalValue(property.value) : undefined;
        if (property.type !== 'NamedProperty' || value === undefined) return undefined;
        out[property.name] = value;
      }
      return out;
    }
    default:
      return undefined;
  }
}
