import { load, models, pool, record } from './record.mjs';

const { and, count, desc, eq, exists, gt, ilike, inArray, max, notExists, or, relations } =
  load('drizzle-orm');
const { customType, pgTable } = load('drizzle-orm/pg-core');

const [person, project, member, item, reply] = Object.values(models).map(({ table, columns }) =>
  pgTable(
    table,
    Object.fromEntries(
      columns.map(({ field, name, type }) => [field, customType({ dataType: () => type })(name)]),
    ),
  ),
);
const to = (field, table) => ({ fields: [field], references: [table.id] });
const schema = {
  person,
  project,
  member,
  item,
  reply,
  ofProject: relations(project, ({ many }) => ({ items: many(item) })),
  ofMember: relations(member, ({ one }) => ({
    person: one(person, to(member.personId, person)),
    project: one(project, to(member.projectId, project)),
  })),
  ofItem: relations(item, ({ one, many }) => ({
    project: one(project, to(item.projectId, project)),
    author: one(person, to(item.authorId, person)),
    replies: many(reply),
  })),
  ofReply: relations(reply, ({ one }) => ({
    item: one(item, to(reply.itemId, item)),
    author: one(person, to(reply.authorId, person)),
  })),
};
const db = load('drizzle-orm/node-postgres').drizzle(pool, { schema });

const named = { columns: { id: true, name: true } };
const newest = (table, limit = 20) => ({ orderBy: desc(table.created), limit });
const repliesWhere = (condition) =>
  db
    .select({ id: reply.id })
    .from(reply)
    .where(and(eq(reply.itemId, item.id), condition));
const projectsOf = (id) =>
  db.select({ id: member.projectId }).from(member).where(eq(member.personId, id));
const page = (condition) =>
  db.select().from(item).where(condition).orderBy(desc(item.created)).limit(20);

await record({
  'item with replies': (d) =>
    db.query.item.findFirst({
      where: eq(item.id, d.item),
      with: {
        project: named,
        author: named,
        replies: { ...newest(reply), with: { author: named } },
      },
    }),
  'newest items': (d) =>
    db.query.item.findMany({
      where: eq(item.state, d.state),
      ...newest(item),
      with: { project: named, author: named },
    }),
  'items of a project': (d) =>
    db.query.item.findMany({
      where: eq(item.projectId, d.project),
      ...newest(item),
      with: { author: named, replies: newest(reply, 3) },
    }),
  'replies of a person': (d) =>
    db.query.reply.findMany({
      where: eq(reply.authorId, d.person),
      ...newest(reply),
      with: { item: { with: { project: named } } },
    }),
  'projects with items': (d) =>
    db.query.member.findMany({
      where: eq(member.personId, d.person),
      orderBy: member.id,
      with: { project: { with: { items: newest(item, 5) } } },
    }),
  members: (d) =>
    db.query.member.findMany({
      where: eq(member.projectId, d.project),
      orderBy: member.id,
      limit: 50,
      with: { person: true },
    }),
  'page by offset': (d) =>
    db.query.item.findMany({
      orderBy: item.id,
      limit: 20,
      offset: d.offset,
      with: { author: named },
    }),
  'page by key': (d) =>
    db.select().from(item).where(gt(item.id, d.item)).orderBy(item.id).limit(50),
  count: (d) => db.$count(item, and(eq(item.projectId, d.project), eq(item.state, d.state))),
  'count of all': () => db.$count(item),
  'involving a person': (d) =>
    page(or(eq(item.authorId, d.person), exists(repliesWhere(eq(reply.authorId, d.person))))),
  unanswered: (d) => page(and(eq(item.projectId, d.project), notExists(repliesWhere()))),
  feed: (d) => page(inArray(item.projectId, projectsOf(d.person))),
  search: (d) => page(and(eq(item.projectId, d.project), ilike(item.title, `%${d.word}%`))),
  'by ids': (d) => page(inArray(item.id, d.items)),
  'counts of replies': (d) =>
    db
      .select({ id: item.id, replies: count(reply.id), last: max(reply.created) })
      .from(item)
      .leftJoin(reply, eq(reply.itemId, item.id))
      .where(eq(item.projectId, d.project))
      .groupBy(item.id)
      .orderBy(desc(item.id))
      .limit(20),
  'top authors': (d) =>
    db
      .select({ name: person.name, items: count() })
      .from(item)
      .innerJoin(person, eq(person.id, item.authorId))
      .where(eq(item.projectId, d.project))
      .groupBy(person.name)
      .orderBy(desc(count()), person.name)
      .limit(10),
});
