import type { Expression } from './expression.ts';

/** Whether each comparison of a length holds for an empty array, and otherwise for all others. */
const holdsIfEmpty: Readonly<Record<string, boolean>> = {
  '> 0': false,
  '!= 0': false,
  '>= 1': false,
  '== 0': true,
};

/** Matches a condition that tests only whether the array in a variable is empty, or is not. */
export function emptinessTest(
  condition: Expression,
): { readonly array: string; readonly isEmpty: boolean } | undefined {
  if (condition.type !== 'Binary' || condition.right.type !== 'Number') return undefined;
  const { operator, left, right } = condition;
  const isEmpty = holdsIfEmpty[`${operator} ${right.value}`];
  const [list] =
    left.type === 'FunctionCall' && /^(LENGTH|COUNT)$/.test(left.name) ? left.arguments : [];
  return isEmpty !== undefined && list?.type === 'Reference'
    ? { array: list.name, isEmpty }
    : undefined;
}
