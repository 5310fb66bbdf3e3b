import { isReserved } from '@themisdb/aql';

/** Formats a name as an AQL identifier, with backticks if necessary. */
export function aqlName(name: string): string {
  return /^[A-Za-z_]\w*$/.test(name) && !isReserved(name)
    ? name
    : `\`${name.replaceAll(/[`\\]/g, '\\$&')}\``;
}
