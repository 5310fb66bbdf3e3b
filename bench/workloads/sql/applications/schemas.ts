// The schemas of open-source applications, as their own migrations create them.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { benchPath } from '../../../harness/paths.ts';
import { psql, run } from '../../../harness/programs.ts';

/**
 * The tables of an application that play the same parts as those of the others. People write items, which belong to
 * projects, and replies to items. Each entry has the name of the table, and those of its columns by their parts.
 */
export interface Tables {
  readonly person: Table<'name'>;
  readonly project: Table<'name'>;
  readonly member: Table<'personId' | 'projectId'>;
  readonly item: Table<'projectId' | 'authorId' | 'created' | 'title' | 'state'>;
  readonly reply: Table<'itemId' | 'authorId' | 'created'>;
}

type Table<Field extends string> = readonly [
  name: string,
  columns: Readonly<Record<Field, string>>,
];

export interface Application {
  readonly name: string;
  readonly tables: Tables;
  /**
   * For an application that was added after the tuning: the writer that requests its own pages. It gets all its tables and
   * no policies, and its results stand apart.
   */
  readonly pages?: string;
  /** For each table, a statement that makes its generated rows plausible, or fills it. */
  readonly adjustments?: Readonly<Record<string, string>>;
}

const djangoUser: Tables['person'] = ['auth_user', { name: 'username' }];

export const applications: readonly Application[] = [
  {
    name: 'gitea',
    tables: {
      person: ['user', { name: 'name' }],
      project: ['repository', { name: 'name' }],
      member: ['collaboration', { personId: 'user_id', projectId: 'repo_id' }],
      item: [
        'issue',
        {
          projectId: 'repo_id',
          authorId: 'poster_id',
          created: 'created_unix',
          title: 'name',
          state: 'is_closed',
        },
      ],
      reply: ['comment', { itemId: 'issue_id', authorId: 'poster_id', created: 'created_unix' }],
    },
  },
  {
    name: 'machina',
    tables: {
      person: djangoUser,
      project: ['forum_forum', { name: 'name' }],
      member: ['forum_tracking_forumreadtrack', { personId: 'user_id', projectId: 'forum_id' }],
      item: [
        'forum_conversation_topic',
        {
          projectId: 'forum_id',
          authorId: 'poster_id',
          created: 'created',
          title: 'subject',
          state: 'approved',
        },
      ],
      reply: [
        'forum_conversation_post',
        { itemId: 'topic_id', authorId: 'poster_id', created: 'created' },
      ],
    },
  },
  {
    name: 'oscar',
    tables: {
      person: djangoUser,
      project: ['catalogue_product', { name: 'title' }],
      member: ['analytics_userproductview', { personId: 'user_id', projectId: 'product_id' }],
      item: [
        'reviews_productreview',
        {
          projectId: 'product_id',
          authorId: 'user_id',
          created: 'date_created',
          title: 'title',
          state: 'status',
        },
      ],
      reply: [
        'reviews_vote',
        { itemId: 'review_id', authorId: 'user_id', created: 'date_created' },
      ],
    },
  },
  {
    name: 'helpdesk',
    pages: 'helpdesk_pages.py',
    tables: {
      person: djangoUser,
      project: ['helpdesk_queue', { name: 'title' }],
      member: ['helpdesk_ticketcc', { personId: 'user_id', projectId: 'ticket_id' }],
      item: [
        'helpdesk_ticket',
        {
          projectId: 'queue_id',
          authorId: 'assigned_to_id',
          created: 'created',
          title: 'title',
          state: 'status',
        },
      ],
      reply: ['helpdesk_followup', { itemId: 'ticket_id', authorId: 'user_id', created: 'date' }],
    },
  },
  {
    name: 'spirit',
    pages: 'spirit_pages.py',
    tables: {
      person: djangoUser,
      project: ['spirit_category_category', { name: 'title' }],
      member: [
        'spirit_topic_notification_topicnotification',
        { personId: 'user_id', projectId: 'topic_id' },
      ],
      item: [
        'spirit_topic_topic',
        {
          projectId: 'category_id',
          authorId: 'user_id',
          created: 'last_active',
          title: 'title',
          state: 'is_closed',
        },
      ],
      reply: [
        'spirit_comment_comment',
        { itemId: 'topic_id', authorId: 'user_id', created: 'date' },
      ],
    },
    adjustments: {
      spirit_category_category: `UPDATE spirit_category_category SET is_removed = id % 50 = 25, is_private = id = 30,
        is_global = id % 10 > 0, parent_id = CASE WHEN id > 20 THEN 1 + id % 20 END`,
      spirit_topic_topic: `UPDATE spirit_topic_topic SET is_removed = id % 50 = 25, is_closed = id % 10 = 0,
        is_pinned = id % 200 = 0, is_globally_pinned = id % 20000 = 0`,
      spirit_comment_comment: `UPDATE spirit_comment_comment SET is_removed = id % 50 = 25, action = (id % 40 = 0)::int`,
      spirit_topic_notification_topicnotification: `UPDATE spirit_topic_notification_topicnotification
        SET topic_id = 1000 + 3 * id, comment_id = 13 * id, action = id % 3`,
      spirit_user_userprofile: `INSERT INTO spirit_user_userprofile (id, user_id, slug, nickname, location, last_seen, timezone,
        avatar, notify, is_administrator, is_moderator, is_verified, topic_count, comment_count, last_post_hash)
        SELECT id, id, 'person', username, '', date_joined, 'UTC', '', 1, true, false, true, 10, 40, '' FROM auth_user`,
    },
  },
];

export function writerPath(name: string): string {
  return benchPath(`workloads/sql/applications/writers/${name}`);
}

/** Installs the applications and the libraries into `folder`, unless they are there. */
export async function install(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const at = (path: string): string => join(folder, path);
  if (!existsSync(at('python/bin/spirit'))) {
    await run('python3', '-m', 'venv', at('python'));
    const packages =
      'django==5.2.* sqlalchemy==2.0.* psycopg[binary] django-machina django-oscar django-helpdesk==2.6.* django-spirit==0.14.*';
    await run(at('python/bin/pip'), 'install', '--no-compile', ...packages.split(' '));
  }
  if (!existsSync(at('node/package-lock.json'))) {
    const packages =
      'pg@8 drizzle-orm@0.45 kysely@0.28 prisma@7 @prisma/client@7 @prisma/adapter-pg@7';
    await run('npm', 'install', '--ignore-scripts', '--prefix', at('node'), ...packages.split(' '));
  }
  if (!existsSync(at('gitea/bin/gitea')))
    await run('micromamba', 'create', '-y', '-p', at('gitea'), '-c', 'conda-forge', 'gitea');
}

/** Returns the definitions of an application's `tables`, with all their indexes, and without foreign keys. */
export async function definitionsOf(
  { name, tables, pages }: Application,
  folder: string,
  postgresUrl: string,
): Promise<string> {
  const path = join(folder, `${name}.sql`);
  if (existsSync(path)) return readFileSync(path, 'utf8');
  const url = new URL(postgresUrl);
  url.pathname = `migrated_${name}`;
  await psql(postgresUrl, `CREATE DATABASE migrated_${name}`);
  if (name === 'gitea') await migrateGitea(folder, url);
  else await run(join(folder, 'python/bin/python'), writerPath('migrate.py'), name, url.href);
  const parts = Object.values(tables as object as Record<string, Table<never>>);
  const selection = pages === undefined ? parts.map(([table]) => `--table="${table}"`) : [];
  const dump = await run('pg_dump', '--schema-only', '--no-owner', ...selection, url.href);
  const definitions = dump
    .replaceAll(/^(--|\\|SET |SELECT ).*\n/gm, '')
    .split(';\n')
    .filter((statement) => !statement.includes('FOREIGN KEY'))
    .join(';\n');
  writeFileSync(path, definitions);
  return definitions;
}

async function migrateGitea(folder: string, url: URL): Promise<void> {
  const config = join(folder, 'gitea/app.ini');
  writeFileSync(
    config,
    `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[database]
DB_TYPE = postgres
HOST = ${url.host}
NAME = ${url.pathname.slice(1)}
USER = ${url.username}
[security]
INSTALL_LOCK = true
`,
  );
  await run(join(folder, 'gitea/bin/gitea'), '--config', config, 'migrate');
}
