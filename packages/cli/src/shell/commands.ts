import type { ShellSession } from './session.ts';

interface ShellCommand {
  /** The command's arguments, as shown in the help text. */
  readonly takes?: string;
  readonly does: string;
  run(session: ShellSession, rest: string): Promise<void> | void;
}

const table: Readonly<Record<string, ShellCommand>> = {
  '.help': {
    does: 'show this help',
    run: (session) => session.say(helpText()),
  },
  '.collections': {
    does: 'list collections with their counts and indexes',
    run: async (session) => session.show(await session.describeCollections()),
  },
  '.explain': {
    takes: 'QUERY',
    does: 'show the plan of a query',
    run: (session, rest) => session.explain(rest),
  },
  '.namespace': {
    takes: '[NAME]',
    does: 'show or change the namespace',
    run: (session, rest) => session.useNamespace(rest),
  },
  '.table': {
    does: 'show rows as tables',
    run: (session) => void (session.asJson = false),
  },
  '.json': {
    does: 'show one JSON row per line, including _id, _rev and _urn',
    run: (session) => void (session.asJson = true),
  },
  '.exit': { does: 'exit the shell (also exit, quit or Ctrl-D)', run: () => undefined },
};

export const commandNames: readonly string[] = Object.entries(table).map(([name, { takes }]) =>
  takes === undefined ? name : `${name} `,
);

export function isExit(statement: string): boolean {
  return /^(\.?(exit|quit))\s*$/i.test(statement);
}

/** Recognizes the help commands of other database shells. */
export function isHelp(statement: string): boolean {
  return /^(help|\?|\\[h?])\s*$/i.test(statement);
}

export async function runCommand(session: ShellSession, statement: string): Promise<void> {
  const [name, ...rest] = statement.split(/\s+/);
  const command = Object.hasOwn(table, name!) ? table[name!] : undefined;
  if (command === undefined) {
    throw session.refuse(`unknown command ${name}; type .help for a list`);
  }
  await command.run(session, rest.join(' '));
}

function helpText(): string {
  const rows = Object.entries(table).map(([name, { takes, does }]) => [
    takes === undefined ? name : `${name} ${takes}`,
    does,
  ]);
  return `An AQL query runs as soon as it is complete; to run it regardless, end the line with ";". SQL always ends with ";".
${rows.map(([name, does]) => `  ${name!.padEnd(20)} ${does}`).join('\n')}
Tab completes keywords, functions and collections. ↑ recalls earlier queries, and Ctrl-R searches them.
Ctrl-C stops a running query, or clears the line.`;
}
