// Lets each library write its statements. They are recorded once against PostgreSQL, and then sent to both servers.
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../../harness/programs.ts';
import type { Draw, Models } from './data.ts';
import { writerPath } from './schemas.ts';

export interface Sent {
  readonly text: string;
  readonly values: unknown[];
}

export interface Statement {
  readonly name: string;
  /** What was sent for each draw. A request can leave out a statement, if an earlier one has found nothing. */
  readonly runs: readonly (Sent & { readonly draw: Draw })[];
}

interface Task {
  /** Where the libraries are installed, and the recordings are kept. */
  readonly folder: string;
  readonly url: string;
  readonly models: Models;
  readonly draws: readonly Draw[];
}

/** For each request, and in it for each draw, the statements in their order. */
type Recording = Record<string, Sent[][]>;

const libraries = {
  Drizzle: 'drizzle.mjs',
  Prisma: 'prisma.mjs',
  Kysely: 'kysely.mjs',
  Django: 'django_requests.py',
  SQLAlchemy: 'sqlalchemy_requests.py',
  PostgREST: 'postgrest.mjs',
};

/** @param pages See `Application`. Default: the libraries write the statements. */
export async function statementsFor(task: Task, pages?: string): Promise<Statement[]> {
  const writers = pages === undefined ? libraries : { pages };
  const statements: Statement[] = [];
  for (const [library, file] of Object.entries(writers))
    for (const [request, sent] of Object.entries(await recordingOf(writerPath(file), task))) {
      const count = Math.max(...sent.map(({ length }) => length));
      for (let n = 0; n < count; n++) {
        const runs = task.draws.flatMap((draw, i) =>
          sent[i]!.length === count ? { ...sent[i]![n]!, draw } : [],
        );
        statements.push({ name: `${library}: ${request}${count > 1 ? ` (${n + 1})` : ''}`, runs });
      }
    }
  return statements;
}

async function recordingOf(writer: string, task: Task): Promise<Recording> {
  const { folder, models, draws } = task;
  const key = createHash('sha256')
    .update(readFileSync(writer))
    .update(JSON.stringify([models, draws]));
  const output = join(folder, `recording-${key.digest('hex').slice(0, 16)}.json`);
  const given = [writer, JSON.stringify({ ...task, output })];
  // With -B, Python leaves no compiled modules beside the writers.
  if (!existsSync(output))
    await (writer.endsWith('.py')
      ? run(join(folder, 'python/bin/python'), '-B', ...given)
      : run(process.execPath, ...given));
  return JSON.parse(readFileSync(output, 'utf8')) as Recording;
}
