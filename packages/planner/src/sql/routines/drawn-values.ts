import type { CollectionInfo } from '@themisdb/catalog';
import type { SqlSchema } from '../context.ts';
import { printStored } from '../stored/print-stored.ts';
import { routinesNamed } from './routine-overloads.ts';

/** The built-in functions that make ids and random values. */
const drawing =
  /^(random(_normal)?|gen_random_(uuid|bytes)|gen_salt|uuid_generate_v[14]\w*|uuidv[47]|nextval)$/;

/**
 * Whether the text of a function, or of one that it names, has a call that draws a value. A plan needs to know this before
 * the function has run. The text includes the strings of dynamic SQL.
 */
export function mayDrawValues(entry: CollectionInfo, schema: SqlSchema): boolean {
  const reached = new Set([entry]);
  for (const { sql } of reached) {
    const { body, statements = [] } = sql!.routine!;
    const text = [body, ...statements.map((each) => printStored(each, schema))].join(';');
    for (const [, quoted, plain] of text.matchAll(
      /(?:"([^"]{1,63})"|([\p{L}\d_$]{1,63}))\s*\(/gu,
    )) {
      const name = quoted ?? plain!.toLowerCase().replace(/^\$\w*\$/, '');
      if (drawing.test(name)) return true;
      for (const each of routinesNamed(schema.catalog, schema.namespace, name)) reached.add(each);
    }
  }
  return false;
}
