import { sqlTree } from '@themisdb/planner';
import { sqlTokens, unsupported, type ParsedStatement, type pg } from '@themisdb/sql';

// The statements about kinds of objects that do not exist here.

const objectKinds =
  `ACCESS METHOD|AGGREGATE|CAST|COLLATION|CONVERSION|DATABASE|DEFAULT PRIVILEGES|DOMAIN|EVENT TRIGGER|EXTENSION
|FOREIGN DATA WRAPPER|FOREIGN SCHEMA|FOREIGN TABLE|FUNCTION|GROUP|INDEX|LABEL|LANGUAGE|OPERATOR CLASS|OPERATOR FAMILY|OPERATOR|OWNED|POLICY
|PROCEDURE|PUBLICATION|ROLE|ROUTINE|RULE|SERVER|STATISTICS|SUBSCRIPTION|SYSTEM|TABLESPACE|TABLE|TEXT SEARCH \\w+|TRANSFORM|TRIGGER|TYPE
|USER MAPPING|USER`.replaceAll('\n', '');
const command = new RegExp(
  `^(CREATE|ALTER|DROP|IMPORT|REASSIGN|SECURITY) .*?\\b(${objectKinds})\\b`,
);

/** The name of a statement in the manual, such as CREATE TRIGGER. */
function commandOf({ text }: ParsedStatement): string {
  const words: string[] = [];
  for (const token of sqlTokens(text)) if (words.push(token.text.toUpperCase()) === 8) break;
  return command.exec(words.join(' '))?.slice(1).join(' ') ?? words[0]!;
}

const waysOut: readonly (readonly [RegExp, string])[] = [
  [
    /TRIGGER|RULE|OPERATOR|CAST|LANGUAGE/,
    'Use a function in SQL or PL/pgSQL, or a trigger on a table.',
  ],
  [/TYPE/, 'Use an enum, a composite type, a domain, or jsonb.'],
  [/FOREIGN|SERVER|MAPPING/, 'Load the data with COPY or themisdb import.'],
  [/COLLATION/, 'Leave it out: no index depends on the version of a collation.'],
  [/SYSTEM/, 'Use ALTER DATABASE … SET, or the configuration of the server.'],
  [
    /STATISTICS|TABLESPACE/,
    'Leave the statement out. ThemisDB places and samples its data automatically.',
  ],
];

export function refusalOf(statement: ParsedStatement): Error {
  if ('CopyStmt' in statement.tree)
    return unsupported(
      'COPY outside a PostgreSQL connection',
      'Use themisdb import or themisdb export.',
    );
  const name = commandOf(statement);
  const [, wayOut = 'See the differences from PostgreSQL in the documentation.'] =
    waysOut.find(([pattern]) => pattern.test(name)) ?? [];
  return unsupported(
    name === 'CREATE TYPE' ? 'CREATE TYPE for a range or base type' : name,
    wayOut,
  );
}

/** Returns the outcome of DROP … IF EXISTS for a kind of object that SQL cannot create. */
export function absentDropOf(
  statement: ParsedStatement,
): { readonly tag: string; readonly notice: string } | undefined {
  const { tree } = statement;
  if (
    !sqlTree.typeOfNode(tree).startsWith('Drop') ||
    (Object.values(tree)[0] as pg.DropStmt).missing_ok !== true
  )
    return undefined;
  const tag = commandOf(statement);
  return { tag, notice: `${tag.slice(5).toLowerCase()} does not exist, skipping` };
}
