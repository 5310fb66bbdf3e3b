/** Commands from other database shells, each with a hint about the equivalent here. */
const hints: readonly (readonly [RegExp, string])[] = [
  [
    /^(show\s+(tables|collections)|list|ls|\\d\w*)\b/i,
    'Type .collections to list the collections.',
  ],
  [/^(use|show\s+(databases|dbs)|\\[cl])\b/i, 'Type .namespace NAME to change the namespace.'],
  [/^(db\.|describe|desc|show)\b/i, 'Type .help for the commands of this shell.'],
];

/** A hint for a statement that is not AQL but looks like something else. */
export function hintFor(statement: string): string | undefined {
  return hints.find(([pattern]) => pattern.test(statement))?.[1];
}
