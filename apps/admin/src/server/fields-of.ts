import { isRecord } from '../lib/columns.ts';
import { preview } from '../lib/preview.ts';
import { typeOf, type ValueType } from '../lib/value-type.ts';

/** An attribute, inferred from a sample of documents. */
export interface Field {
  readonly name: string;
  /** The most common type. It is null only if all values are null. */
  readonly type: ValueType;
  /** The field's other observed types. */
  readonly others: readonly ValueType[];
  /** The fraction of sampled documents with a non-null value, from 0 to 1. */
  readonly present: number;
  /** A few distinct example values. */
  readonly examples: readonly string[];
}

const examplesMax = 3;

/** Returns the fields in order of appearance, without system attributes. */
export function fieldsOf(documents: readonly unknown[]): readonly Field[] {
  const seen = new Map<string, { types: Map<ValueType, number>; examples: Set<string> }>();
  for (const document of documents.filter(isRecord)) {
    for (const [name, value] of Object.entries(document)) {
      if (/^_(key|id|rev|urn)$/.test(name)) continue;
      let field = seen.get(name);
      if (field === undefined) seen.set(name, (field = { types: new Map(), examples: new Set() }));
      const type = typeOf(value);
      field.types.set(type, (field.types.get(type) ?? 0) + 1);
      if (type !== 'null' && field.examples.size < examplesMax)
        field.examples.add(preview(value, 40));
    }
  }
  return [...seen].map(([name, { types, examples }]) => {
    // Count integers as floats if the field has both.
    if (types.has('float')) types.set('float', types.get('float')! + (types.get('int') ?? 0));
    if (types.has('float')) types.delete('int');
    const known = [...types].filter(([type]) => type !== 'null').sort((a, b) => b[1] - a[1]);
    const count = known.reduce((sum, [, of]) => sum + of, 0);
    return {
      name,
      type: known[0]?.[0] ?? 'null',
      others: [
        ...known.slice(1).map(([type]) => type),
        ...(types.has('null') && count > 0 ? ['null' as const] : []),
      ],
      present: count / Math.max(1, documents.length),
      examples: [...examples],
    };
  });
}
