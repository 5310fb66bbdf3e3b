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
 * `left` is compared with the current minimum to decide whether the operator takes the preceding operand. `right` is
 * the minimum for operators in its right operand. They differ only for `NOT LIKE`, where ArangoDB's grammar uses the
 * precedence of NOT when shifting and of LIKE when reducing.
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
