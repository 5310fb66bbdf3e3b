import { resolveOperator, types } from '@themisdb/sql';

/** The field of an index on the text of an attribute. It is the expression to which the binder translates `->>`. */
export function textField(path: readonly string[]): string {
  const routine = JSON.stringify(resolveOperator('->>', types.jsonb, types.text).id);
  const key = JSON.stringify(path.at(-1));
  const attribute = path.map((step) => `\`${step.replace(/[`\\]/g, '\\$&')}\``).join('.');
  return `(PG(${routine}, {${key}: ${attribute}}, ${key}))`;
}

/** Reverses `textField`, and returns any other field unchanged. */
export function pathOfTextField(field: string): string {
  const attribute = /^\(PG\("call \[\\"->>.*?": `(.*)`\}, ".*"\)\)$/s.exec(field)?.[1];
  return attribute?.replaceAll('`.`', '.').replace(/\\(.)/g, '$1') ?? field;
}
