import { isReserved } from '@themisdb/aql';

/** A name as a query has it: in backticks when it would be read as something else. */
export function aqlName(name: string): string {
  return /^[A-Za-z_]\w*$/.test(name) && !isReserved(name)
    ? name
    : `\`${name.replaceAll(/[`\\]/g, '\\$&')}\``;
}
