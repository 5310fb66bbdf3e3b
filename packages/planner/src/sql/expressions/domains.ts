// The domain of a computed value. It chooses among overloads, and becomes the type of a column of a view or a new table.
import { definitionOf, unsupported, type DomainDefinition, type Routine } from '@themisdb/sql';
import type { Typed } from './typed.ts';

type Domain = DomainDefinition | undefined;

/** Alternatives keep a domain only if all of them have it. */
export function commonDomain([first, ...others]: readonly Domain[]): Domain {
  if (first === undefined) return undefined;
  const isSame = (other: Domain): boolean =>
    other?.name === first.name && other.schema === first.schema && other.isArray === first.isArray;
  return others.every(isSame) ? first : undefined;
}

export function domainOfArray(ofElements: Domain): Domain {
  return ofElements && { ...ofElements, isArray: true };
}

/** PostgreSQL would nest the values of a domain over an array, instead of adding a dimension. @throws 0A000 */
export function mustBeStackable({ declared, location }: Typed): void {
  if (declared !== undefined && declared.isArray !== true)
    throw unsupported(
      'an array of a domain over an array',
      'Cast the values to their base type.',
      location,
    );
}

function domainOfElements(ofArray: Domain): Domain {
  return ofArray?.isArray === true ? { ...ofArray, isArray: undefined } : undefined;
}

/** A polymorphic result has the domain that the polymorphic arguments share. */
export function domainOfResult({ signature }: Routine, operands: readonly Typed[]): Domain {
  if (operands.every(({ declared }) => declared === undefined)) return undefined;
  const definition = definitionOf(signature.text);
  if (typeof definition?.result !== 'string') return undefined;
  const isArray = (type: string): boolean => type === 'anyarray' || type === 'anycompatiblearray';
  const domain = commonDomain(
    operands.flatMap(({ declared }, i) => {
      const parameter = definition.parameters[i];
      if (typeof parameter !== 'string') return [];
      return [isArray(parameter) ? domainOfElements(declared) : declared];
    }),
  );
  return isArray(definition.result) ? domainOfArray(domain) : domain;
}
