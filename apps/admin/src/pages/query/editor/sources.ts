/** Maps each loop variable to its collection. Works on incomplete queries. */
export function sourcesOf(text: string): ReadonlyMap<string, string> {
  const sources = new Map<string, string>();
  // Scan the text instead of the syntax tree, because the clause being typed usually does not parse.
  for (const [, variable, collection] of text.matchAll(
    /\bFOR\s+([\p{L}_$][\p{L}\p{N}_$]*)\s+IN\s+([\p{L}_][\p{L}\p{N}_-]*)/giu,
  )) {
    sources.set(variable!, collection!);
  }
  return sources;
}
