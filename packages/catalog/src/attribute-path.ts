import { themisError } from '@themisdb/protocol';
import type { AttributePath } from './catalog.ts';

/** Starts a row expression that was compiled from SQL. No attribute path or expression of AQL can start like this. */
export const compiledMark = '[sql]:';

/** Whether a row expression or the field of an index was compiled from SQL. Users neither write nor see these. */
export function isCompiled(text: string): boolean {
  return text.startsWith(compiledMark);
}

const stepsMax = 128;

/** Parses a path such as `a.b`, `tags[*]` or `items[*].sku`, or recognizes an expression. @throws INVALID_INDEX */
export function parseAttributePath(text: string): AttributePath {
  if (/^\w*\(.*\)$/s.test(text)) return { steps: [], expression: text };
  if (isCompiled(text))
    return text.endsWith('[*]')
      ? { steps: [], expression: text.slice(0, -3), expandAfter: 0 }
      : { steps: [], expression: text };
  const parts = text.split('.', stepsMax + 1);
  if (parts.length > stepsMax) refuse(text, `has more than ${stepsMax} steps`);
  const steps: string[] = [];
  let expandAfter: number | undefined;
  for (const part of parts) {
    const expands = part.endsWith('[*]');
    const name = expands ? part.slice(0, -3) : part;
    if (name === '' || name.includes('[') || name.includes(']'))
      refuse(text, 'has an empty or malformed step');
    steps.push(name);
    if (!expands) continue;
    if (expandAfter !== undefined) refuse(text, 'expands more than one array');
    expandAfter = steps.length;
  }
  return expandAfter === undefined ? { steps } : { steps, expandAfter };
}

function refuse(text: string, why: string): never {
  throw themisError('INVALID_INDEX', {
    message: `index field ${JSON.stringify(text.slice(0, 200))} ${why}; allowed are dotted attribute names with at most one [*], such as "name.last" or "items[*].sku", and expressions such as "LOWER(email)" or "(a + b)"`,
  });
}
