/** The routines that convert one value and have no name in SQL. functions/resolve.ts implements them. */
import type { Routine, Signature, SqlType } from '../contract.ts';
import { interner } from './define.ts';
import { typeKey } from './registry.ts';

const names = [
  'cast',
  'sortKey',
  // These apply a type modifier, as an assignment does and as CAST does.
  'modifier',
  'explicitModifier',
  // Turns a list of arrays into an array with a further dimension.
  'stack',
  // See `ColumnStorage`.
  'store',
  'load',
  'comparable',
  // Returns its argument. In a function scan, it turns a list into rows.
  'identity',
] as const;
export type ConversionName = (typeof names)[number];

export const conversions = Object.fromEntries(
  names.map((name): [string, Signature] => [name, { name, text: name }]),
) as Readonly<Record<ConversionName, Signature>>;

export function isConversion({ signature }: Routine): boolean {
  return Object.hasOwn(conversions, signature.text);
}

const intern = interner<Routine>();

export function internedRoutine(facts: Omit<Routine, 'key'>): Routine {
  const { signature, parameterTypes, resultType, typmod = -1 } = facts;
  const parts = [signature.text, parameterTypes.map(typeKey), typeKey(resultType)];
  const key = JSON.stringify(typmod < 0 ? parts : [...parts, typmod]);
  return intern(key, () => ({ ...facts, key }));
}

export function conversion(
  name: ConversionName,
  type: SqlType,
  more?: Partial<Pick<Routine, 'resultType' | 'typmod' | 'volatility' | 'canFail'>>,
): Routine {
  return internedRoutine({
    signature: conversions[name],
    kind: 'scalar',
    parameterTypes: [type],
    resultType: type,
    isStrict: true,
    volatility: 'immutable',
    canFail: true,
    ...more,
  });
}

/** Undefined if the values of the type are their own sort keys. */
export function sortKeyRoutine(type: SqlType): Routine | undefined {
  return type.sortKey && conversion('sortKey', type);
}

/** Undefined if the modifier would change nothing. */
export function modifierRoutine(
  type: SqlType,
  typmod: number,
  isExplicit: boolean,
): Routine | undefined {
  if (typmod < 0 || type.applyModifier === undefined) return undefined;
  return conversion(isExplicit ? 'explicitModifier' : 'modifier', type, { typmod });
}
