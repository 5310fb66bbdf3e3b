import { indexOfText, isObject, makeObject, replaceText, type Value } from '@themisdb/base';

/** Replaces one revision by another wherever it occurs in the rows of a query, which can have computed with `_rev`. */
export function withRevision<Row extends Value>(
  rows: readonly Row[],
  from: string,
  to: string,
): readonly Row[] {
  const corrected = (value: Value): Value => {
    if (typeof value === 'string')
      return indexOfText(value, from) < 0 ? value : replaceText(value, from, to);
    if (Array.isArray(value)) return mapChanged(value as readonly Value[], corrected);
    if (!isObject(value)) return value;
    let out: ReturnType<typeof makeObject> | undefined;
    const names = Object.keys(value);
    for (const [i, name] of names.entries()) {
      const item = corrected(value[name]!);
      if (out === undefined) {
        if (item === value[name]) continue;
        out = makeObject();
        for (const before of names.slice(0, i)) out[before] = value[before]!;
      }
      out[name] = item;
    }
    return out ?? value;
  };
  return mapChanged(rows, corrected) as readonly Row[];
}

function mapChanged(values: readonly Value[], change: (value: Value) => Value): readonly Value[] {
  let changed = false;
  const out = values.map((value) => {
    const item = change(value);
    changed ||= item !== value;
    return item;
  });
  return changed ? out : values;
}
