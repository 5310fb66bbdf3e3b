import { utf8Encode } from '@themisdb/base';

/**
 * SQL can declare a column with the name of a system attribute. It is stored with a further underscore, as `_id_`. Columns,
 * primary and foreign keys and the shard key are declared by attribute; the rest of an `SqlDefinition` has the names of SQL.
 */
export function attributeOfColumn(name: string): string {
  return /^_(key|id|rev|urn)$/.test(name) ? `${name}_` : name;
}

/** The name that SQL has for a declared column. */
export function columnOfAttribute(name: string): string {
  return /^_(key|id|rev|urn)_$/.test(name) ? name.slice(0, -1) : name;
}

/** The attribute for a column of an imported file, which can have the name that SQL uses. */
export function attributeFor(
  name: string,
  declared: readonly { readonly name: string }[] | undefined,
  header: readonly string[],
): string {
  const isDeclared = (wanted: string | undefined): boolean =>
    declared?.some((each) => each.name === wanted) === true;
  if (isTooLong(name) && !isDeclared(name)) {
    const short = shortenedNames(header).get(name);
    return isDeclared(short) ? short! : name;
  }
  const escaped = attributeOfColumn(name);
  return escaped !== name && !header.includes(escaped) && isDeclared(escaped) ? escaped : name;
}

const nameBytesMax = 63;

/** A code unit takes at most three bytes. */
function isTooLong(name: string): boolean {
  return 3 * name.length > nameBytesMax && utf8Encode(name).length > nameBytesMax;
}

/** Returns names for the columns of a file that are too long for SQL. Each is cut as SQL cuts it, and numbered if that name is taken. */
export function shortenedNames(header: readonly string[]): Map<string, string> {
  const taken = new Set(header);
  const shortened = new Map<string, string>();
  for (const name of header.filter(isTooLong)) {
    let short = cutToFit(name, '');
    for (let number = 2; taken.has(short); number++) short = cutToFit(name, `_${number}`);
    taken.add(short);
    shortened.set(name, short);
  }
  return shortened;
}

function cutToFit(name: string, suffix: string): string {
  let start = '';
  for (const character of name) {
    if (isTooLong(start + character + suffix)) break;
    start += character;
  }
  return start + suffix;
}
