/** Commands from other database shells, each with a hint about the equivalent here. */
const hints: readonly (readonly [RegExp, string])[] = [
  [
    /^(select|with\s+\w+\s+as)\b/i,
    'This shell speaks AQL, not SQL: "SELECT name FROM users WHERE age > 30" is "FOR u IN users FILTER u.age > 30 RETURN u.name".',
  ],
  [
    /^(show\s+(tables|collections)|list|ls|\\d\w*)\b/i,
    'Type .collections to list the collections.',
  ],
  [/^(use|show\s+(databases|dbs)|\\[cl])\b/i, 'Type .namespace NAME to change the namespace.'],
  [
    /^(create|drop|alter)\b/i,
    'To create or drop collections, use the console at /ui or the HTTP API.',
  ],
  [
    /^(delete|truncate)\b/i,
    'To delete documents: "FOR u IN users FILTER u.age > 99 REMOVE u IN users".',
  ],
  [/^(db\.|describe|desc|explain\s*$|show)\b/i, 'Type .help for the commands of this shell.'],
];

/** A hint for a statement that is not AQL but looks like something else. */
export function hintFor(statement: string): string | undefined {
  return hints.find(([pattern]) => pattern.test(statement))?.[1];
}
