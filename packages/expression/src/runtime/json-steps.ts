import { isArray, makeObject, type Value, type ValueObject, type Steps } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';
import type { EvaluationContext } from './contract.ts';
import { textTooLong, textUnitsMax } from './convert.ts';
import { isContainer, isSmall } from './large-value.ts';
import { settle } from './steps.ts';

/** The JSON serialization mode. With `canonical`, equal values produce identical text. */
export type JsonForm = 'plain' | 'canonical';

/** Serializes a value of any size. Throws LIMIT_EXCEEDED above `textUnitsMax`. */
export function jsonOf(value: Value, form: JsonForm, context: EvaluationContext): string {
  return isSmall(value)
    ? countedJson(value, form, context)
    : settle(jsonInSteps(value, form, context), context);
}

export function* jsonInSteps(
  value: Value,
  form: JsonForm,
  context: EvaluationContext,
): Steps<string> {
  if (!isContainer(value) || isSmall(value)) {
    const text = countedJson(value, form, context);
    if (context.work(5)) yield;
    return text;
  }
  const object = value as ValueObject;
  const names = isArray(value) ? undefined : Object.keys(object);
  if (form === 'canonical') names?.sort();
  const { length } = names ?? (value as readonly Value[]);
  // Join short pieces first, because V8 allocates a 32-byte rope node for each string concatenation.
  const pieces: string[] = [];
  let [out, units] = ['', 0];
  for (let i = 0; i < length; i++) {
    const label = names === undefined ? '' : `${JSON.stringify(names[i])}:`;
    context.charge(label.length);
    const item = yield* jsonInSteps(object[names?.[i] ?? i]!, form, context);
    if ((units += 1 + label.length + item.length) > textUnitsMax + 1) throw textTooLong();
    if (pieces.length === 256) out += `${pieces.splice(0).join()},`;
    pieces.push(label + item);
  }
  return names === undefined ? `[${out}${pieces.join()}]` : `{${out}${pieces.join()}}`;
}

function countedJson(value: Value, form: JsonForm, context: EvaluationContext): string {
  const text = smallJson(value, form);
  context.charge(text.length);
  context.work(text.length >> 2);
  return text;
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
