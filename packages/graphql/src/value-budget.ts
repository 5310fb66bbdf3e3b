import {
  getNamedType,
  GraphQLError,
  isEnumType,
  isInputObjectType,
  type GraphQLInputObjectType,
  type GraphQLNamedType,
  type GraphQLType,
} from 'graphql';
import { nameLengthMax } from './document.ts';
import { overLimit } from './errors.ts';

const valuesMax = 200_000;
/** A string counts as one more value for this many characters. */
const charactersPerValue = 256;
/** The library visits all fields of an object's type, even the absent ones. This many of them count as a value. */
const fieldsPerValue = 8;

/** Limits the input values that one step of a request handles. Validation, coercion and compilation cannot pause. */
export class ValueBudget {
  #left = valuesMax;
  readonly #widths = new Map<GraphQLInputObjectType, number>();

  /** Counts a value with all its parts. It need not be valid for the type. @throws LIMIT_EXCEEDED, GraphQLError */
  spend(value: unknown, type: GraphQLType | undefined): void {
    this.#spend(value, getNamedType(type));
  }

  #spend(value: unknown, type: GraphQLNamedType | undefined): void {
    if (typeof value === 'string') {
      if (value.length > nameLengthMax && isEnumType(type)) throw nameTooLong(type);
      this.#take(1 + Math.floor(value.length / charactersPerValue));
    } else if (typeof value !== 'object' || value === null) this.#take(1);
    else if (Array.isArray(value)) {
      this.#take(1);
      for (const item of value) this.#spend(item, type);
    } else if (isInputObjectType(type)) {
      const fields = type.getFields();
      if (!this.#widths.has(type)) this.#widths.set(type, Object.keys(fields).length);
      this.#take(1 + Math.floor(this.#widths.get(type)! / fieldsPerValue));
      for (const [name, part] of Object.entries(value)) {
        if (name.length > nameLengthMax) throw nameTooLong(type);
        this.spend(part, fields[name]?.type);
      }
    } else this.#spend(Object.values(value), undefined);
  }

  #take(values: number): void {
    this.#left -= values;
    if (this.#left < 0) throw overLimit('input values, counting each use of a variable', valuesMax);
  }
}

function nameTooLong(type: GraphQLNamedType): Error {
  return new GraphQLError(
    `The type "${type.name}" has no name of more than ${nameLengthMax} characters.`,
  );
}
