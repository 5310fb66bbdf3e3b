// These statements are written by hand, in the form in which PostgREST translates requests.
import { models, pool, record } from './record.mjs';

const [person, project, member, item, reply] = Object.values(models).map(({ table, columns }) => ({
  from: `"public"."${table}"`,
  ...Object.fromEntries(columns.map(({ field, name }) => [field, `"public"."${table}"."${name}"`])),
}));

function respond(source, values, counted) {
  const count = counted === undefined ? '' : `, pgrst_source_count AS (SELECT 1 FROM ${counted})`;
  const total =
    counted === undefined ? 'null::bigint' : '(SELECT pg_catalog.count(*) FROM pgrst_source_count)';
  return pool.query(
    `WITH pgrst_source AS (${source})${count} SELECT ${total} AS total_result_set, pg_catalog.count(_postgrest_t) AS page_total,
     coalesce(json_agg(_postgrest_t), '[]') AS body, nullif(current_setting('response.headers', true), '') AS response_headers
     FROM (SELECT * FROM pgrst_source) _postgrest_t`,
    values,
  );
}

const one = (name, table, id) =>
  `LEFT JOIN LATERAL (SELECT ${table.id}, ${table.name} FROM ${table.from} WHERE ${table.id} = ${id}) AS ${name} ON TRUE`;
const many = (kind, name, select) =>
  `${kind} JOIN LATERAL (SELECT json_agg(${name}_1)::jsonb AS ${name} FROM (${select}) AS ${name}_1) AS ${name} ON ${kind === 'LEFT' ? 'TRUE' : `${name} IS NOT NULL`}`;
const replies = (columns) =>
  `SELECT ${columns} FROM ${reply.from} WHERE ${reply.itemId} = ${item.id}`;
const page = (columns, joins, condition) =>
  `SELECT ${item.id}, ${item.title} ${columns} FROM ${item.from} ${joins} WHERE ${condition} ORDER BY ${item.created} DESC LIMIT 20 OFFSET 0`;
const author = [', row_to_json(author.*)::jsonb AS author', one('author', person, item.authorId)];
const withReplies = (kind, select) => [
  `, COALESCE(replies.replies, '[]') AS replies`,
  many(kind, 'replies', select),
];
const inProject = `${item.projectId} = $1`;

await record({
  item: (d) => respond(`SELECT ${item.from}.* FROM ${item.from} WHERE ${item.id} = $1`, [d.item]),
  'by ids': (d) => respond(page('', '', `${item.id} = ANY ($1)`), [d.items]),
  'newest items': (d) => respond(page(...author, `${item.state} = $1`), [d.state]),
  'page with total': (d) =>
    respond(page(...author, inProject), [d.project], `${item.from} WHERE ${inProject}`),
  'items of a project': (d) =>
    respond(
      page(
        ...withReplies('LEFT', `${replies(reply.id)} ORDER BY ${reply.created} DESC LIMIT 3`),
        inProject,
      ),
      [d.project],
    ),
  'counts of replies': (d) =>
    respond(page(...withReplies('LEFT', replies('count(*)')), inProject), [d.project]),
  'answered by a person': (d) =>
    respond(
      page(
        ...withReplies(
          'INNER',
          `${replies(reply.id)} AND ${reply.authorId} = $2 ORDER BY ${reply.id}`,
        ),
        inProject,
      ),
      [d.project, d.person],
    ),
  'projects of a person': (d) =>
    respond(
      `SELECT row_to_json(project.*)::jsonb AS project FROM ${member.from} ${one('project', project, member.projectId)} WHERE ${member.personId} = $1 ORDER BY ${member.id}`,
      [d.person],
    ),
  'page by offset': (d) =>
    respond(`SELECT ${reply.from}.* FROM ${reply.from} ORDER BY ${reply.id} LIMIT $1 OFFSET $2`, [
      20,
      d.offset,
    ]),
  'replies with authors': (d) =>
    respond(
      `SELECT ${reply.id}, row_to_json(author.*)::jsonb AS author FROM ${reply.from} ${one('author', person, reply.authorId)} WHERE ${reply.itemId} = $1 ORDER BY ${reply.created}`,
      [d.item],
    ),
  search: (d) =>
    respond(page(...author, `(${item.title} ilike $1 OR ${item.authorId} = $2)`), [
      `%${d.word}%`,
      d.person,
    ]),
});
