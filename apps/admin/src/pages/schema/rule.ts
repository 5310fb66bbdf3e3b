import type { ValueType } from '../../lib/value-type.ts';
import type { Field } from '../../server/fields-of.ts';

const names: Readonly<Record<ValueType, string>> = {
  null: 'null',
  bool: 'boolean',
  int: 'integer',
  float: 'number',
  string: 'string',
  array: 'array',
  object: 'object',
};

/** Infers a JSON Schema from sampled fields. Fields that every document has become required. */
export function ruleOf(fields: readonly Field[]): object {
  const properties = fields
    .filter(({ type }) => type !== 'null')
    .map(({ name, type, others }) => {
      const types = new Set([type, ...others].map((each) => names[each]));
      const [only] = types;
      return [name, { type: types.size === 1 ? only : [...types] }];
    });
  const required = fields.filter(({ present }) => present === 1).map(({ name }) => name);
  return {
    type: 'object',
    properties: Object.fromEntries(properties),
    ...(required.length > 0 && { required }),
  };
}
