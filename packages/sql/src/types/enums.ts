/** Enum types. A value is its label, and its sort key is the position of the label. */
import type { EnumDefinition, SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { qualifiedName } from '../identifiers.ts';
import { addArrayType } from './containers.ts';
import { defineType, interned, quoted, textForms } from './define.ts';

/** Returns the type with this definition. Equal definitions give the same object. */
export function enumType({ oid, schema, name, labels }: EnumDefinition): SqlType {
  const definition = { oid, schema, name, labels };
  return interned(definition, makeEnumType);
}

function makeEnumType(definition: EnumDefinition): SqlType {
  const { oid, schema, name, labels } = definition;
  const displayName = qualifiedName(name, schema === 'public' ? undefined : schema);
  const positions = new Map(labels.map((label, i) => [label, i]));
  const type = defineType<string>({
    ...textForms((text) => {
      if (positions.has(text)) return text;
      throw sqlError('22P02', `invalid input value for enum ${displayName}: ${quoted(text)}`);
    }),
    oid,
    name,
    displayName,
    category: 'E',
    length: 4,
    sortKey: (label) => positions.get(label) ?? labels.length,
  });
  addArrayType(type, oid + 1);
  return Object.assign(type, { enum: definition });
}

/** Returns the definition of an enum type, or that of the elements of an array. */
export function enumOf(type: SqlType): EnumDefinition | undefined {
  return (type.element ?? type).enum;
}
