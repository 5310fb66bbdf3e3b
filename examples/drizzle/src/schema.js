import { relations, sql } from 'drizzle-orm';
import {
  check,
  index,
  integer,
  jsonb,
  pgSchema,
  serial,
  text,
  timestamp,
  uniqueIndex,
  uuid,
} from 'drizzle-orm/pg-core';

export const tracker = pgSchema('tracker');

export const priority = tracker.enum('priority', ['low', 'normal', 'high', 'urgent']);
export const status = tracker.enum('status', ['open', 'started', 'closed']);

export const users = tracker.table(
  'users',
  {
    id: uuid().primaryKey().defaultRandom(),
    email: text().notNull(),
    name: text().notNull(),
    settings: jsonb().notNull().default({}),
  },
  (table) => [uniqueIndex('users_email').on(table.email)],
);

export const issues = tracker.table(
  'issues',
  {
    id: integer().primaryKey().generatedAlwaysAsIdentity(),
    title: text().notNull(),
    priority: priority().notNull().default('normal'),
    status: status().notNull().default('open'),
    assigneeId: uuid('assignee_id').references(() => users.id, { onDelete: 'set null' }),
    createdAt: timestamp('created_at', { withTimezone: true }).notNull().defaultNow(),
    labels: text().array(),
    commentCount: integer('comment_count').notNull().default(0),
  },
  (table) => [
    index('issues_by_status').on(table.status, table.createdAt),
    check('issues_have_titles', sql`length(${table.title}) > 0`),
  ],
);

export const comments = tracker.table('comments', {
  id: serial().primaryKey(),
  issueId: integer('issue_id')
    .notNull()
    .references(() => issues.id, { onDelete: 'cascade' }),
  authorId: uuid('author_id')
    .notNull()
    .references(() => users.id),
  body: text().notNull(),
});

export const issueRelations = relations(issues, ({ one, many }) => ({
  assignee: one(users, { fields: [issues.assigneeId], references: [users.id] }),
  comments: many(comments),
}));

export const commentRelations = relations(comments, ({ one }) => ({
  issue: one(issues, { fields: [comments.issueId], references: [issues.id] }),
  author: one(users, { fields: [comments.authorId], references: [users.id] }),
}));
