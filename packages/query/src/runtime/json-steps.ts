import { isArray, makeObject, type Value, type ValueObject } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';
import type { EvaluationContext } from './contract.ts';
import { textTooLong, textUnitsMax } from './convert.ts';
import { isContainer, isSmall } from './large-value.ts';
import { settle, type Steps } from './steps.ts';

/** The JSON serialization mode. With `canonical`, equal values produce identical text. */
export type JsonForm = 'plain' | 'canonical';

/** Serializes a value of any size. Throws LIMIT_EXCEEDED above `textUnitsMax`. */
export function jsonOf(value: Value, form: JsonForm, context: EvaluationContext): string {
  return isSmall(value)
    ? smallJson(value, form)
    : settle(jsonInSteps(value, form, context), context);
}

export function* jsonInSteps(
  value: Value,
  form: JsonForm,
  context: EvaluationContext,
): Steps<string> {
  if (!isContainer(value) || isSmall(value)) {
    const text = smallJson(value, form);
    context.charge(text.length);
    if (context.work(5 + (text.length >> 3))) yield;
    return text;
  }
  let out = '';
  if (isArray(value)) {
    for (const item of value) {
      out += `${out === '' ? '' : ','}${yield* jsonInSteps(item, form, context)}`;
      if (out.length > textUnitsMax) throw textTooLong();
    }
    return `[${out}]`;
  }
  const object = value as ValueObject;
  const names = Object.keys(object);
  for (const name of form === 'canonical' ? names.sort() : names) {
    const item = yield* jsonInSteps(object[name]!, form, context);
    out += `${out === '' ? '' : ','}${JSON.stringify(name)}:${item}`;
    if (out.length > textUnitsMax) throw textTooLong();
  }
  return `{${out}}`;
}

function smallJson(value: Value, form: JsonForm): string {
  return stringifyJson(form === 'plain' ? value : withSortedNames(value));
}

function withSortedNames(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  if (isArray(value)) return value.map(withSortedNames);
  const sorted = makeObject();
  for (const name of Object.keys(value).sort()) sorted[name] = withSortedNames(value[name]!);
  return sorted;
}
