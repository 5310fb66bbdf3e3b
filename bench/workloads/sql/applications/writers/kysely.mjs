import { load, models, pool, record } from './record.mjs';

const { Kysely, PostgresDialect } = load('kysely');
const { jsonArrayFrom, jsonObjectFrom } = load('kysely/helpers/postgres');
const db = new Kysely({ dialect: new PostgresDialect({ pool }) });

// Each has the table with its alias as `from`, and the qualified name of each column.
const [person, project, member, item, reply] = Object.entries(models).map(
  ([alias, { table, columns }]) => ({
    from: `${table} as ${alias}`,
    ...Object.fromEntries(columns.map(({ field, name }) => [field, `${alias}.${name}`])),
  }),
);

const named = (eb, table, id) =>
  jsonObjectFrom(
    eb.selectFrom(table.from).select([table.id, table.name]).whereRef(table.id, '=', id),
  );
const replies = (eb) => eb.selectFrom(reply.from).whereRef(reply.itemId, '=', item.id);
const lastReplies = (eb, limit) =>
  jsonArrayFrom(
    replies(eb)
      .select((inner) => [reply.id, named(inner, person, reply.authorId).as('author')])
      .orderBy(reply.created, 'desc')
      .limit(limit),
  );
const items = db.selectFrom(item.from);
const page = items
  .select([item.id, item.title, item.created])
  .orderBy(item.created, 'desc')
  .limit(20);
const counted = (eb) => eb.fn.countAll().as('count');
const projectsOf = (id) =>
  db.selectFrom(member.from).select(member.projectId).where(member.personId, '=', id);

const queries = {
  'item with replies': (d) =>
    items
      .selectAll()
      .select((eb) => [
        named(eb, project, item.projectId).as('project'),
        lastReplies(eb, 20).as('replies'),
      ])
      .where(item.id, '=', d.item),
  'newest items': (d) =>
    page
      .select((eb) => [
        named(eb, project, item.projectId).as('project'),
        named(eb, person, item.authorId).as('author'),
      ])
      .where(item.state, '=', d.state),
  'items of a project': (d) =>
    page.select((eb) => lastReplies(eb, 3).as('replies')).where(item.projectId, '=', d.project),
  'joined list': (d) =>
    page
      .innerJoin(project.from, project.id, item.projectId)
      .leftJoin(person.from, person.id, item.authorId)
      .select([`${project.name} as project`, `${person.name} as author`])
      .where(item.state, '=', d.state),
  'counts of replies': (d) =>
    page
      .select((eb) => replies(eb).select(counted).as('replies'))
      .where(item.projectId, '=', d.project),
  'most discussed': (d) =>
    items
      .select((eb) => [item.id, replies(eb).select(counted).as('replies')])
      .where(item.projectId, '=', d.project)
      .orderBy('replies', 'desc')
      .orderBy(item.id)
      .limit(10),
  'last reply': (d) =>
    page
      .leftJoinLateral(
        (eb) =>
          replies(eb)
            .select(`${reply.id} as reply`)
            .orderBy(reply.created, 'desc')
            .limit(1)
            .as('last'),
        (join) => join.onTrue(),
      )
      .select('last.reply')
      .where(item.authorId, '=', d.person),
  'count involving a person': (d) =>
    items
      .select(counted)
      .where((eb) =>
        eb.or([
          eb(item.authorId, '=', d.person),
          eb.exists(replies(eb).select(reply.id).where(reply.authorId, '=', d.person)),
        ]),
      ),
  'own or shared': (d) =>
    page.where((eb) =>
      eb.or([eb(item.authorId, '=', d.person), eb(item.projectId, 'in', projectsOf(d.person))]),
    ),
  'newest of each project': (d) =>
    items
      .distinctOn(item.projectId)
      .select([item.projectId, item.id])
      .where(item.projectId, 'in', projectsOf(d.person))
      .orderBy(item.projectId)
      .orderBy(item.created, 'desc'),
  'page with total': (d) =>
    page.select((eb) => eb.fn.countAll().over().as('total')).where(item.projectId, '=', d.project),
  'page by offset': (d) => page.offset(d.offset),
  'counts by state': (d) =>
    items
      .select((eb) => [item.state, counted(eb)])
      .where(item.projectId, '=', d.project)
      .groupBy(item.state)
      .orderBy(item.state),
  participants: (d) =>
    db
      .selectFrom(reply.from)
      .innerJoin(item.from, item.id, reply.itemId)
      .select(reply.authorId)
      .distinct()
      .where(item.projectId, '=', d.project)
      .orderBy(reply.authorId)
      .limit(50),
  activity: (d) =>
    items
      .select([item.id, `${item.created} as at`])
      .where(item.authorId, '=', d.person)
      .unionAll(
        db
          .selectFrom(reply.from)
          .select([reply.id, `${reply.created} as at`])
          .where(reply.authorId, '=', d.person),
      )
      .orderBy('at', 'desc')
      .orderBy('id')
      .limit(20),
  'range of ids': (d) =>
    items
      .selectAll()
      .where((eb) => eb.between(item.id, d.item, d.item + 500))
      .orderBy(item.id),
  'people by prefix': (d) =>
    db
      .selectFrom(person.from)
      .selectAll()
      .where(person.name, 'like', `${d.word}%`)
      .orderBy(person.name)
      .limit(10),
};

await record(
  Object.fromEntries(
    Object.entries(queries).map(([name, query]) => [name, (draw) => query(draw).execute()]),
  ),
);
