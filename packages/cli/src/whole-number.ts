import { InvalidArgumentError } from 'commander';

/** Returns a parser for a flag that takes an integer from `min` to `max`. */
export function whole(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (Number.isInteger(value) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`allowed: ${min} to ${max}`);
  };
}

/** Parses one value of an option that lists nodes. */
export function addNodeNumber(text: string, ids: readonly number[] = []): number[] {
  return [...ids, whole(1, 1e9)(text)];
}
