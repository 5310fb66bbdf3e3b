import { isArray, type Value } from '@themisdb/base';
import type { EdgeFilter } from '../../contract/adjacency.ts';

/** The label of an edge whose values are not kept. No filter can decide it. */
const noLabel = -1;
const labelsMax = 65_536;
const keyLengthMax = 256;

/** Tells whether the edges with a label pass a filter, or returns undefined if that is not known. */
export type LabelTest = (label: number) => boolean | undefined;

/** Numbers the distinct values that edges have in the attributes of filters, so that a filter tests each of them once. */
export class EdgeLabels {
  bytes = 0;
  readonly #attributes: readonly string[];
  readonly #values: (readonly Value[])[] = [];
  readonly #byKey = new Map<string, number>();

  constructor(attributes: readonly string[]) {
    this.#attributes = attributes;
  }

  labelOf(values: readonly Value[]): number {
    const key = keyOf(values);
    if (key === undefined) return noLabel;
    const known = this.#byKey.get(key);
    if (known !== undefined || this.#values.length >= labelsMax) return known ?? noLabel;
    this.#byKey.set(key, this.#values.length);
    this.bytes += 150 + 4 * key.length;
    return this.#values.push(values) - 1;
  }

  /** Returns undefined if the labels lack an attribute of the filter. */
  testOf({ attributes, test }: EdgeFilter): LabelTest | undefined {
    const positions = attributes.map((name) => this.#attributes.indexOf(name));
    if (positions.includes(-1)) return undefined;
    const verdicts = new Map<number, boolean | undefined>();
    return (label) => {
      const known = verdicts.get(label);
      if (known !== undefined || label === noLabel) return known;
      const verdict = test(positions.map((at) => this.#values[label]![at]!));
      verdicts.set(label, verdict);
      return verdict;
    };
  }
}

/** Only identical values have the same key. Objects and long values have none. */
function keyOf(values: readonly Value[]): string | undefined {
  let key = '';
  for (const value of values) {
    const part = isArray(value) ? keyOf(value) : textOf(value);
    if (part === undefined || key.length + part.length > keyLengthMax) return undefined;
    key += `${(typeof value).slice(0, 2)}${part.length}:${part}`;
  }
  return key;
}

function textOf(value: Value): string | undefined {
  if (value !== null && typeof value === 'object') return undefined;
  return Object.is(value, -0) ? '-0' : String(value);
}
