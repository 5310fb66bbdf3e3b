/** A short query whose digits cannot be inside a string, a quoted name or a comment. */
const plainQuery = /^\s*(?:select|update|delete)\s(?:(?!--|\/\*)[^'"$;]){1,1000};?\s*$/i;
/** An integer of type int4 that is compared for equality or assigned. */
const equalsInteger = /(?<=[\w\s)]= ?)\d{1,9}(?=[\s,);]|$)/g;
/** The same, or one that an assignment such as `n = n + 1` adds or subtracts. */
const updateInteger = new RegExp(
  String.raw`${equalsInteger.source}|(?<=\w = \w+ [+-] )-?\d{1,9}(?=,| where )`,
  'gi',
);
/** An INSERT of one row whose values are only integers and keywords. */
const plainInsert =
  /^\s*insert into [\w.]{1,130} ?(?:\([\w, ]{1,1000}\) ?)?values ?\((?!.*--)[\w, -]{1,1000}\);?\s*$/i;
const listedInteger = /(?<=[(,] ?)-?\d{1,9}(?=[,)])/g;

function replaceableIn(text: string): RegExp | undefined {
  if (plainQuery.test(text)) return /^\s*u/i.test(text) ? updateInteger : equalsInteger;
  return plainInsert.test(text) ? listedInteger : undefined;
}

/**
 * Replaces the integers in conditions such as `id = 42`, in increments and in a row of VALUES by parameters of type
 * int4, so that statements which differ only in these numbers share one prepared statement.
 */
export function withLiteralParameters(
  text: string,
): { text: string; params: number[] } | undefined {
  const pattern = replaceableIn(text);
  if (pattern === undefined) return undefined;
  const params: number[] = [];
  // Adding zero turns -0 into 0.
  const replaced = text.replace(pattern, (digits) => `$${params.push(Number(digits) + 0)}`);
  return params.length === 0 ? undefined : { text: replaced, params };
}
