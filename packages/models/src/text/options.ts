import { isArray, isObject, type Value, type ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

export function invalidAnalyzer(message: string): Error {
  return themisError('INVALID_ANALYZER', { message });
}

/** Reads and validates the properties of an analyzer definition. Its methods throw INVALID_ANALYZER. */
export class AnalyzerOptions {
  readonly #type: string;
  readonly #given: ValueObject;
  readonly #known = new Set<string>();

  constructor(type: string, given: Value | undefined) {
    this.#type = type;
    if (given !== undefined && !isObject(given)) {
      throw invalidAnalyzer(`The properties of an analyzer of type ${type} must be an object.`);
    }
    this.#given = given ?? {};
  }

  text(name: string, otherwise?: string): string {
    const value = this.#value(name);
    if (typeof value === 'string') return value;
    return this.#missing(name, value, otherwise, 'a string');
  }

  flag(name: string, otherwise: boolean): boolean {
    const value = this.#value(name);
    if (typeof value === 'boolean') return value;
    return this.#missing(name, value, otherwise, 'true or false');
  }

  oneOf<T extends string>(name: string, allowed: readonly T[], otherwise: T): T {
    const value = this.#value(name);
    const found = allowed.find((each) => each === value);
    return found ?? this.#missing(name, value, otherwise, `one of ${allowed.join(', ')}`);
  }

  count(name: string, { min, max, otherwise }: CountRange): number {
    const value = this.#value(name);
    if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max)
      return value;
    return this.#missing(name, value, otherwise, `a whole number from ${min} to ${max}`);
  }

  texts(name: string, otherwise?: readonly string[]): readonly string[] {
    const value = this.#value(name);
    if (isArray(value) && value.every((each) => typeof each === 'string')) return value;
    return this.#missing(name, value, otherwise, 'an array of strings');
  }

  /** Returns a property unvalidated, for nested properties or analyzers. */
  raw(name: string): Value | undefined {
    return this.#value(name);
  }

  /** Rejects any property that was not read. Call this last. */
  end(): void {
    const unknown = Object.keys(this.#given).find((name) => !this.#known.has(name));
    if (unknown === undefined) return;
    const known = [...this.#known].join(', ');
    throw invalidAnalyzer(
      `An analyzer of type ${this.#type} has no property "${unknown}"; it has ${known || 'none'}.`,
    );
  }

  #value(name: string): Value | undefined {
    this.#known.add(name);
    return this.#given[name];
  }

  #missing<T>(name: string, value: Value | undefined, otherwise: T | undefined, what: string): T {
    if (value === undefined && otherwise !== undefined) return otherwise;
    throw invalidAnalyzer(
      `The property "${name}" of an analyzer of type ${this.#type} must be ${what}.`,
    );
  }
}

interface CountRange {
  readonly min: number;
  readonly max: number;
  readonly otherwise?: number;
}
