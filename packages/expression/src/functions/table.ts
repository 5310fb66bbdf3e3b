import { arrayFunctions } from './array.ts';
import { arraySetFunctions } from './array-set.ts';
import { bitFunctions } from './bit.ts';
import type { AqlFunction } from './contract.ts';
import { dateArithmeticFunctions } from './date-arithmetic.ts';
import { dateFunctions } from './date.ts';
import { decimalFunctions, typedFunctions } from './decimal.ts';
import { casting, type Family } from './define.ts';
import { distanceFunctions } from './distance.ts';
import { encodingFunctions, stringifyFunction } from './encoding.ts';
import { geoFunctions } from './geo.ts';
import { identifierFunctions } from './identifier.ts';
import { ipFunctions } from './ip.ts';
import { dynamicCalls, miscFunctions } from './misc.ts';
import { nearnessFunctions } from './nearness.ts';
import { numericFunctions } from './numeric.ts';
import { objectFunctions } from './object.ts';
import { regexFunctions } from './regex.ts';
import { plannedFunctions } from './search.ts';
import { schemaFunctions } from './schema.ts';
import { similarityFunctions } from './similarity.ts';
import { statisticsFunctions } from './statistics.ts';
import { stringFunctions } from './string.ts';
import { stringSearchFunctions } from './string-search.ts';
import { textFunctions } from './text.ts';
import { typeFunctions } from './type.ts';
import { enumFunctions } from './enums.ts';
import { externalFunctions } from './external.ts';

/** All functions by family, in the order of the reference page. */
export const functionFamilies: ReadonlyMap<Family, readonly AqlFunction[]> = new Map<
  Family,
  readonly AqlFunction[]
>([
  ['Type check and cast', typeFunctions],
  [
    'String',
    [
      ...[
        ...stringFunctions,
        ...stringSearchFunctions,
        ...regexFunctions,
        ...similarityFunctions,
      ].map(casting),
      stringifyFunction,
      ...[...encodingFunctions, ...ipFunctions].map(casting),
    ],
  ],
  [
    'Numeric',
    [...numericFunctions, ...decimalFunctions, ...statisticsFunctions, ...distanceFunctions],
  ],
  ['Bit', bitFunctions],
  ['Array', [...arrayFunctions, ...arraySetFunctions]],
  ['Object and document', [...objectFunctions, ...identifierFunctions]],
  ['Date', [...dateFunctions, ...dateArithmeticFunctions]],
  ['Geography', geoFunctions],
  ['Text search', textFunctions],
  ['Vector', nearnessFunctions],
  [
    'Miscellaneous',
    [
      ...miscFunctions,
      ...schemaFunctions,
      ...dynamicCalls((name): AqlFunction | undefined => functionTable.get(name)),
    ],
  ],
]);

/** Every function that queries can call, by upper-case name. */
export const functionTable: ReadonlyMap<string, AqlFunction> = new Map(
  [...functionFamilies.values()].flat().map((entry) => [entry.name, entry]),
);

/** Looks up a public or internal function. */
export function findFunction(name: string): AqlFunction | undefined {
  return (
    functionTable.get(name) ??
    plannedFunctions.get(name) ??
    typedFunctions.get(name) ??
    enumFunctions.get(name) ??
    externalFunctions.get(name)
  );
}
