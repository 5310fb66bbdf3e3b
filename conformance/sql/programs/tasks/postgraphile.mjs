import { load, program, url } from './installed.mjs';

const { createPostGraphileSchema, withPostGraphileContext } = program('postgraphile');
const { graphql, lexicographicSortSchema, printSchema } = load('graphql');
const pgPool = new (load('pg').Pool)({ connectionString: url });
await pgPool.query(`
  CREATE ROLE forum_member;
  CREATE TYPE topic AS ENUM ('help', 'news');
  CREATE DOMAIN email AS text CHECK (VALUE ~ '@');
  CREATE TYPE place AS (city text, floor int);
  CREATE TABLE person (id serial PRIMARY KEY, name text NOT NULL, email email UNIQUE, place place);
  CREATE TABLE post (id serial PRIMARY KEY, author_id int NOT NULL REFERENCES person, body text, topic topic, tags text[], took interval);
  COMMENT ON TABLE post IS 'A post in the forum.';
  CREATE VIEW totals AS SELECT topic, count(*) FROM post GROUP BY 1;
  CREATE FUNCTION post_summary(post post, length int DEFAULT 3) RETURNS text STABLE LANGUAGE sql AS 'SELECT left(post.body, length)';
  CREATE FUNCTION search_posts(word text) RETURNS SETOF post STABLE LANGUAGE sql AS 'SELECT * FROM post WHERE body ~ word ORDER BY id';
  CREATE FUNCTION register(name text, place place) RETURNS person STRICT SECURITY DEFINER LANGUAGE sql
    AS 'INSERT INTO person (name, place) VALUES (name, place) RETURNING *';
  GRANT ALL ON person, post, totals, person_id_seq, post_id_seq TO forum_member;
  ALTER TABLE post ENABLE ROW LEVEL SECURITY;
  CREATE POLICY own ON post USING (author_id = current_setting('jwt.claims.id')::int)`);
const schema = await createPostGraphileSchema(pgPool, 'public', { ignoreRBAC: false });
console.log(printSchema(lexicographicSortSchema(schema)));
const post = (id) =>
  `mutation { createPost(input: {post: {authorId: ${id}, body: "hello", topic: HELP, tags: ["a"], took: {days: 1}}}) { post { nodeId summary took { days } personByAuthorId { name } } } }`;
for (const source of [
  'mutation { register(input: {name: "Ann", place: {city: "Ulm"}}) { person { id place { city } } } }',
  'mutation { createPerson(input: {person: {name: "Bob", email: "b@c"}}) { personEdge { cursor } } }',
  ...[1, 1, 2].map(post),
  'mutation { updatePostById(input: {id: 1, postPatch: {topic: NEWS}}) { post { topic tags } } }',
  '{ allPeople(first: 1) { totalCount pageInfo { hasNextPage endCursor } nodes { postsByAuthorId(last: 1) { edges { cursor node { summary(length: 2) } } } } } }',
  '{ searchPosts(word: "ell", offset: 1) { totalCount edges { cursor node { id } } } allTotals(orderBy: TOPIC_ASC) { nodes { topic count } } }',
  'mutation { deletePostById(input: {id: 1}) { deletedPostId } }',
]) {
  const pgSettings = { role: 'forum_member', 'jwt.claims.id': 1 };
  const run = (contextValue) => graphql({ schema, source, contextValue });
  console.log(JSON.stringify(await withPostGraphileContext({ pgPool, pgSettings }, run)));
}
await pgPool.end();
