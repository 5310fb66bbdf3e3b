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
  const escaped = attributeOfColumn(name);
  return escaped !== name &&
    !header.includes(escaped) &&
    declared?.some((each) => each.name === escaped)
    ? escaped
    : name;
}
