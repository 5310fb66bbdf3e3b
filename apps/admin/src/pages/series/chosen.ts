import type { TagValue } from '@themisdb/protocol';
import type { Chosen } from './query-text.ts';

/** Serializes the tag selection for the URL. */
export function writeChosen(chosen: Chosen): string | undefined {
  return Object.keys(chosen).length === 0 ? undefined : JSON.stringify(chosen);
}

/** Parses the tag selection from the URL, dropping invalid entries. */
export function readChosen(text: string | null): Chosen {
  if (text === null) return {};
  try {
    const found: unknown = JSON.parse(text);
    if (typeof found !== 'object' || found === null || Array.isArray(found)) return {};
    const fitting = Object.entries(found).filter(
      ([, values]) => Array.isArray(values) && values.length > 0 && values.every(isTagValue),
    );
    return Object.fromEntries(fitting) as Chosen;
  } catch {
    return {};
  }
}

/** Adds a value to the selection, or removes it if it is already selected. */
export function toggle(chosen: Chosen, tag: string, value: TagValue): Chosen {
  const { [tag]: values = [], ...others } = chosen;
  const next = values.includes(value)
    ? values.filter((other) => other !== value)
    : [...values, value];
  return next.length === 0 ? others : { ...others, [tag]: next };
}

function isTagValue(value: unknown): boolean {
  return ['string', 'number', 'boolean'].includes(typeof value);
}
