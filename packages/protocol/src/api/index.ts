// The request and response bodies of the HTTP API. Envelope members use snake_case. Declarations (of
// collections and indexes), query options and statistics keep ArangoDB's camelCase names. Version
// timestamps (`_rev`) are 16 hexadecimal digits, and the names of durations end in `_ms`.

export type * from './changes.ts';
export type * from './collections.ts';
export type * from './entities.ts';
export type * from './graphs.ts';
export type * from './problems.ts';
export type * from './queries.ts';
export type * from './search.ts';
export type * from './series.ts';
export type * from './shards.ts';
export type * from './transactions.ts';
