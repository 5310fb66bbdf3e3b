import type { Route } from '../../packages/server/src/http/routing/route.ts';

/** An example request. All examples succeed when they are sent in order. */
export interface HttpExample {
  /** Method and path of the route. */
  readonly route: string;
  /** The path with its `{name}` parameters filled in. */
  readonly path: string;
  readonly body?: string;
  /** Default `application/json`. */
  readonly type?: string;
}

export const httpExamples: readonly HttpExample[] = [
  { route: 'POST /collections', path: '/collections', body: '{"name": "films"}' },
  { route: 'GET /collections', path: '/collections' },
  { route: 'GET /collections/{name}', path: '/collections/films?count=exact' },
  {
    route: 'POST /collections/{name}/indexes',
    path: '/collections/films/indexes',
    body: '{"fields": ["year"]}',
  },
  {
    route: 'PUT /entity/{urn}',
    path: '/entity/films/alien',
    body: '{"title": "Alien", "year": 1979}',
  },
  { route: 'POST /entity/{urn}', path: '/entity/films', body: '{"title": "Dune", "year": 1984}' },
  { route: 'GET /entity/{urn}', path: '/entity/films/alien' },
  { route: 'PATCH /entity/{urn}', path: '/entity/films/alien', body: '{"minutes": 117}' },
  { route: 'GET /collections/{name}/entities', path: '/collections/films/entities?limit=10' },
  {
    route: 'POST /collections/{name}/import',
    path: '/collections/films/import?on_duplicate=ignore',
    type: 'application/x-ndjson',
    body: '{"_key": "alien"}\n{"_key": "brazil", "year": 1985}',
  },
  {
    route: 'POST /query/aql',
    path: '/query/aql',
    body: '{"query": "FOR f IN films FILTER f.year > @after RETURN f.title", "params": {"after": 1980}}',
  },
  {
    route: 'POST /query/aql/explain',
    path: '/query/aql/explain',
    body: '{"query": "FOR f IN films FILTER f.year == 1979 RETURN f"}',
  },
  {
    route: 'POST /batch/get',
    path: '/batch/get',
    body: '{"items": ["films/alien", "films/brazil"]}',
  },
  {
    route: 'POST /batch/put',
    path: '/batch/put',
    body: '{"items": [{"collection": "films", "entity": {"_key": "solaris", "year": 1972}}]}',
  },
  {
    route: 'POST /collections',
    path: '/collections',
    body: '{"name": "words", "model": "vector", "vector": {"dimension": 2}}',
  },
  {
    route: 'POST /collections/{name}/indexes',
    path: '/collections/films/indexes',
    body: '{"type": "text", "fields": ["title"], "analyzer": "text_en"}',
  },
  {
    route: 'POST /search/fulltext',
    path: '/search/fulltext',
    body: '{"collection": "films", "query": "aliens", "filter": {"year": {"lt": 2000}}}',
  },
  {
    route: 'POST /vector/search',
    path: '/vector/search',
    body: '{"collection": "words", "embedding": [0.9, 0.1], "k": 5, "filter": {"lang": "en"}}',
  },
  {
    route: 'POST /collections',
    path: '/collections',
    body: '{"name": "cpu", "model": "timeseries"}',
  },
  {
    route: 'POST /ts/put',
    path: '/ts/put',
    body: '{"collection": "cpu", "series": [{"tags": {"host": "a1"}, "times": ["2026-12-01T00:00:00Z", "2026-12-01T00:01:00Z"], "values": [12.5, 13]}]}',
  },
  {
    route: 'POST /ts/query',
    path: '/ts/query',
    body: '{"collection": "cpu", "tags": {"host": "a1"}, "from": "2026-12-01", "to": "2026-12-02"}',
  },
  {
    route: 'POST /ts/aggregate',
    path: '/ts/aggregate',
    body: '{"collection": "cpu", "every": "PT5M", "functions": ["avg", "p99"], "by": ["host"], "fill": "previous"}',
  },
  {
    route: 'POST /search/hybrid',
    path: '/search/hybrid',
    body: '{"collection": "words", "fields": ["_key"], "query": "cat", "embedding": [0.9, 0.1]}',
  },
  { route: 'GET /changefeed', path: '/changefeed?collection=films&limit=10' },
  { route: 'DELETE /entity/{urn}', path: '/entity/films/alien' },
  { route: 'GET /readyz', path: '/readyz?verbose=true' },
  { route: 'GET /api/admin/topology', path: '/api/admin/topology' },
  { route: 'GET /api/admin/cluster', path: '/api/admin/cluster' },
];

/** Formats a route's example as a shell command for a server on the default port. */
export function exampleOf({ method, path }: Route): string | undefined {
  const example = httpExamples.find(({ route }) => route === `${method} ${path}`);
  if (example === undefined) return undefined;
  const { body, type = 'application/json' } = example;
  const usual = body === undefined ? 'GET' : 'POST';
  const verb = method === usual ? '' : `-X ${method} `;
  const isQuoted = /[?&]/.test(example.path);
  const url = `localhost:8080${example.path}`;
  const request = `curl ${verb}${isQuoted ? `'${url}'` : url}`;
  if (body === undefined) return request;
  const data = body.includes('\n') ? '--data-binary' : '-d';
  return `${request} -H 'content-type: ${type}' \\\n  ${data} '${body}'`;
}
