import type { CollectionBody } from '@themisdb/protocol';
import { aqlName } from '../../lib/aql-name.ts';
import { isTable, sqlLiteral } from '../../lib/tables.ts';
import { placeAttributes } from '../../components/graph/places.ts';
import { graphOf, labelNames } from '../../components/graph/graph-of.ts';
import { clientOf } from '../../server/client.ts';
import type { Field } from '../../server/fields-of.ts';

/** The maximum number of edges to sort without an index. Sorting more is noticeably slow. */
const sortedMax = 200_000;
export const neighboursMax = 1000;
const dotsMax = 5_000;

/**
 * Returns the attribute to use as the edge weight. Returns undefined if finding the edges with the highest
 * weights would be too slow.
 */
export function weightOf(
  { count, indexes, type: kind, foreignKeys = [] }: CollectionBody,
  fields: readonly Field[],
): string | undefined {
  const numbers = fields
    .filter(({ type }) => type === 'int' || type === 'float')
    .map(({ name }) => name)
    .filter((name) => foreignKeys.every(({ column }) => column !== name));
  const isIndexed = (name: string): boolean =>
    kind === 'edge' &&
    indexes.some(({ type, fields: [first] }) => type === 'persistent' && first === name);
  return numbers.find(isIndexed) ?? (count <= sortedMax ? numbers[0] : undefined);
}

function byWeight(weight: string | undefined): string {
  return weight === undefined ? '' : `SORT e.${aqlName(weight)} DESC `;
}

/** If the rows of a table link those of others by two foreign keys, the table in which these edges start. */
export function linkedFrom({
  type,
  columns = [],
  foreignKeys = [],
}: CollectionBody): string | undefined {
  if (type === 'edge' || foreignKeys.length !== 2) return undefined;
  return columns.flatMap(({ name }) => foreignKeys.filter(({ column }) => column === name))[0]
    ?.references.collection;
}

export function strongestEdges(
  collection: CollectionBody,
  weight: string | undefined,
  max: number,
): Promise<unknown[]> {
  const [{ namespace, name }, from] = [collection, linkedFrom(collection)];
  const loop =
    from === undefined ? 'FOR e IN' : `FOR start IN ${aqlName(from)} FOR v, e IN OUTBOUND start`;
  const text = `${loop} @@edges ${byWeight(weight)}LIMIT @max RETURN e`;
  return all(namespace, text, { '@edges': name, max });
}

export function edgesOf(
  { namespace, name }: CollectionBody,
  weight: string | undefined,
  id: string,
): Promise<unknown[]> {
  const text = `FOR v, e IN 1..1 ANY @id @@edges ${byWeight(weight)}LIMIT @max RETURN e`;
  return all(namespace, text, { '@edges': name, id, max: neighboursMax });
}

/** Returns the ids of up to two vertices that the user may mean by an id, a key or a label. */
export async function verticesNamed(edges: CollectionBody, typed: string): Promise<string[]> {
  const { namespace } = edges;
  const sample = graphOf(await strongestEdges(edges, undefined, 200));
  const collections = new Set([...sample.vertices.keys()].map((id) => id.split('/')[0]!));
  const ids = [
    ...(typed.includes('/') ? [typed] : []),
    ...[...collections].map((name) => `${name}/${typed}`),
  ];
  const found = await vertices(namespace, ids);
  // Naming the attributes would fail for a table that lacks one of them.
  const text =
    'FOR d IN @@collection FILTER @typed IN VALUES(KEEP(d, @labelNames)) LIMIT 2 RETURN { _id: d._id }';
  for (const name of found.length === 0 ? collections : [])
    found.push(...(await all(namespace, text, { '@collection': name, typed, labelNames })));
  return found.map((vertex) => (vertex as { _id: string })._id);
}

/** Fetches only the label and location attributes of vertices, because documents can be large. */
export function vertices(namespace: string, ids: readonly string[]): Promise<unknown[]> {
  const text = 'FOR id IN @ids LET d = DOCUMENT(id) FILTER d != null RETURN KEEP(d, @attributes)';
  const attributes = ['_id', '_key', ...labelNames, ...placeAttributes];
  return all(namespace, text, { ids, attributes });
}

/** Fetches the locations of other documents in the collection, to draw as a background map. */
export function places(namespace: string, collection: string): Promise<unknown[]> {
  const text = 'FOR d IN @@collection LIMIT @max RETURN KEEP(d, @attributes)';
  return all(namespace, text, {
    '@collection': collection,
    max: dotsMax,
    attributes: placeAttributes,
  });
}

/** Returns a readable shortest path query. Its parameters are `from` and `to`, or for a table `$1` and `$2`. */
export function pathText(edges: CollectionBody): string {
  return isTable(edges)
    ? `SELECT vertex AS v, edge AS e\nFROM shortest_path(${sqlLiteral(edges.name)}, $1, $2)\nORDER BY depth`
    : `FOR v, e IN OUTBOUND\n  SHORTEST_PATH @from TO @to\n  ${aqlName(edges.name)}\n  RETURN { v, e }`;
}

export interface PathStep {
  readonly v: Readonly<Record<string, unknown>> | null;
  /** The edge that leads to `v`, or null for the start vertex. */
  readonly e: Readonly<Record<string, unknown>> | null;
}

export async function shortestPath(
  edges: CollectionBody,
  from: string,
  to: string,
): Promise<readonly PathStep[]> {
  const text = pathText(edges);
  if (isTable(edges)) return (await clientOf(edges.namespace).sql<PathStep>(text, [from, to])).rows;
  return (await all(edges.namespace, text, { from, to })) as readonly PathStep[];
}

async function all(
  namespace: string,
  text: string,
  params: Readonly<Record<string, unknown>>,
): Promise<unknown[]> {
  const rows: unknown[] = [];
  const cursor = clientOf(namespace).query(text, params, { batchSize: 5_000 });
  for await (const page of cursor.pages()) rows.push(...page);
  return rows;
}
