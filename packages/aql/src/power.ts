import type { BinaryOperator } from './ast.ts';

/**
 * Operator precedence (binding power), as in ArangoDB's grammar: a higher value binds tighter. Binary
 * operators are left-associative, and the ternary is right-associative. The parser and the printer share
 * this table.
 */
export const power = {
  none: 0,
  ternary: 1,
  or: 2,
  and: 3,
  quantifier: 4,
  equality: 5,
  membership: 6,
  relation: 7,
  range: 8,
  sum: 9,
  product: 10,
  unary: 11,
} as const;

/**
 * How tightly an operator binds on each side. The operator takes the operand before it only if `left`
 * exceeds the parser's current minimum precedence. `right` becomes that minimum while the operand after
 * it is parsed.
 *
 * The two values are usually equal. For `NOT LIKE`, ArangoDB's grammar uses the precedence of NOT on the
 * left and that of LIKE on the right.
 */
export interface BindingPower {
  readonly left: number;
  readonly right: number;
}

const same = (value: number): BindingPower => ({ left: value, right: value });

export const binaryPower: Readonly<Record<BinaryOperator, BindingPower>> = {
  '||': same(power.or),
  '&&': same(power.and),
  '==': same(power.equality),
  '!=': same(power.equality),
  LIKE: same(power.equality),
  'NOT LIKE': { left: power.membership, right: power.equality },
  '=~': same(power.equality),
  '!~': same(power.equality),
  IN: same(power.membership),
  'NOT IN': same(power.membership),
  '<': same(power.relation),
  '<=': same(power.relation),
  '>': same(power.relation),
  '>=': same(power.relation),
  '+': same(power.sum),
  '-': same(power.sum),
  '*': same(power.product),
  '/': same(power.product),
  '%': same(power.product),
};
