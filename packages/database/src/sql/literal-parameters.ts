/** A short query whose digits cannot be inside a string, a quoted name or a comment. */
const plainQuery = /^\s*(?:select|update|delete)\s(?:(?!--|\/\*)[^'"$;]){1,1000};?\s*$/i;
/** An integer of type int4 that is compared for equality or assigned. */
const equalsInteger = /(?<=[\w\s)]= ?)\d{1,9}(?=[\s,);]|$)/g;

/**
 * Replaces the integers in conditions such as `id = 42` by parameters of type int4, so that lookups which
 * differ only in their keys share one prepared statement.
 */
export function withLiteralParameters(
  text: string,
): { text: string; params: number[] } | undefined {
  if (!plainQuery.test(text)) return undefined;
  const params: number[] = [];
  const replaced = text.replace(equalsInteger, (digits) => `$${params.push(Number(digits))}`);
  return params.length === 0 ? undefined : { text: replaced, params };
}
