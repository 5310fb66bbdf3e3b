import {
  isThemisError,
  parseJson,
  stringifyJson,
  ThemisClient,
  type ClientOptions,
  type Consistency,
  type QueryCursor,
  type Scope,
  type ThemisError,
  type Transaction,
} from '@themisdb/client';
import type {
  CollectionSpecBody,
  FulltextSearchRequest,
  HybridSearchRequest,
  IndexSpecBody,
  SeriesAggregateRequest,
  SeriesQueryRequest,
  ShortestPathRequest,
  TraverseRequest,
  VectorSearchRequest,
} from '@themisdb/protocol';
import { uuidNamespaceOf, parseUrn, uuidOfPlainKey } from '@themisdb/protocol';
import { loadTokenHash } from '@themisdb/sharding';

// The code shared by the TypeScript runners for Node.js, Bun, Deno and browsers. README.md
// explains the steps.

interface RunnerCase {
  readonly id: string;
  readonly endpoints: readonly string[];
  readonly namespace: string;
  readonly client?: {
    readonly session?: boolean;
    readonly spread_reads?: boolean;
    readonly attempts_max?: number;
    readonly consistency?: Consistency;
    readonly token?: string;
    readonly renewed_token?: string;
    readonly protocol?: ClientOptions['protocol'];
    readonly user?: string;
    readonly password?: string;
    readonly operator?: ClientOptions['operator'];
    readonly certs?: string;
  };
  readonly steps: readonly Step[];
}

/** The union of the arguments that any kind of step can have. */
interface Step {
  readonly do: string;
  /** The name of an open transaction to run in. */
  readonly in?: string;
  readonly save?: string;
  readonly once?: boolean;
  readonly steps?: readonly Step[];
  readonly ref: string;
  readonly refs: readonly string[];
  readonly collection: string;
  readonly document: object;
  readonly documents: readonly object[];
  readonly changes: object;
  readonly spec: CollectionSpecBody & IndexSpecBody;
  readonly if_not_exists?: boolean;
  readonly if_match?: string;
  readonly if_none_match?: '*';
  readonly idempotency_key?: string;
  readonly query: string;
  readonly params?: Record<string, unknown>;
  readonly arguments?: readonly unknown[];
  readonly options?: Record<string, unknown>;
  readonly count?: number;
  readonly pause_ms?: number;
  readonly lines: string;
  readonly on_duplicate?: 'error' | 'ignore' | 'replace' | 'update';
  readonly index: string;
  readonly start: string;
  readonly target: string;
  readonly max_depth?: number;
  readonly weight?: string;
  readonly k?: number;
  readonly place?: object;
  readonly tags?: Record<string, string>;
  readonly times?: readonly number[];
  readonly values?: readonly number[];
  readonly after?: string;
  readonly limit?: number;
  readonly shard_key?: string;
  readonly isolation?: 'serializable' | 'snapshot';
  readonly method: string;
  readonly path: string;
  readonly json?: unknown;
  readonly key: string;
  readonly namespace: string;
  readonly uuid: string;
  readonly urn: string;
  readonly role: string;
  readonly claims: { readonly sub: string };
  readonly life_seconds?: number;
  readonly queries?: readonly { readonly query: string }[];
}

class Run {
  readonly #client: ThemisClient;
  readonly #saved = new Map<string, unknown>();
  readonly #open = new Map<string, Transaction>();
  readonly #live = new Map<string, AsyncIterator<unknown[], unknown[]>>();

  constructor({ endpoints, namespace, client = {} }: RunnerCase) {
    const {
      session,
      spread_reads: spreadReads,
      attempts_max: attemptsMax,
      consistency,
      token,
      renewed_token: renewed,
      user,
      password,
      certs,
    } = client;
    const login = user === undefined ? undefined : { user, password: password! };
    this.#client = new ThemisClient({
      url: endpoints,
      namespace,
      session,
      spreadReads,
      consistency,
      coalesceReads: false,
      operator: client.operator,
      protocol: client.protocol,
      retry: attemptsMax === undefined ? {} : { attemptsMax },
      certs,
      auth:
        token === undefined
          ? login
          : { token: () => token, renew: renewed === undefined ? undefined : () => renewed },
    });
  }

  /** Runs a step and returns its result. An error is returned as a value instead of being thrown. */
  async attempt(step: Step): Promise<unknown> {
    try {
      return await this.#run(step, this.#open.get(step.in ?? '') ?? this.#client);
    } catch (error) {
      return {
        error: isThemisError(error) ? factsOf(error) : { code: `untyped: ${String(error)}` },
      };
    }
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  async #run(step: Step, scope: Scope): Promise<unknown> {
    const result = (await this.#do(this.#resolve(step) as Step, scope)) ?? null;
    if (step.save !== undefined) this.#saved.set(step.save, result);
    return result;
  }

  /**
   * Resolves references to saved results, and `$value` placeholders for values that JSON cannot
   * express.
   */
  #resolve(value: unknown): unknown {
    if (typeof value === 'string' && value.startsWith('$')) return this.#lookUp(value.slice(1));
    if (Array.isArray(value)) return value.map((each) => this.#resolve(each));
    if (typeof value !== 'object' || value === null) return value;
    if ('$value' in value) return inexpressible[value.$value as string];
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [
        name,
        name === 'steps' ? each : this.#resolve(each),
      ]),
    );
  }

  #lookUp(path: string): unknown {
    const [name, ...members] = path.split('.');
    return members.reduce(
      (at: unknown, member) => (at as Record<string, unknown>)[member],
      this.#saved.get(name!),
    );
  }

  async #do(step: Step, scope: Scope): Promise<unknown> {
    const client = this.#client;
    const collection = scope.collection(step.collection ?? 'none');
    const conditions = {
      ifMatch: step.if_match,
      ifNoneMatch: step.if_none_match,
      idempotencyKey: step.idempotency_key,
    };
    switch (step.do) {
      case 'uuid_of_key':
        return uuidOfPlainKey(uuidNamespaceOf(step.namespace), step.key);
      case 'token_of_uuid':
        return (await loadTokenHash())(step.uuid);
      case 'parse_urn':
        return parseUrn(step.urn);
      case 'create_collection':
        await client.createCollection(step.spec, { ifNotExists: step.if_not_exists === true });
        return null;
      case 'create_graph':
        return client.createGraph(step.document as never);
      case 'create_analyzer':
        return client.createAnalyzer(step.document as never);
      case 'graphs':
        return client.graphs();
      case 'backup':
        return client.backup({ full: true });
      case 'backup_job':
        return client.backupJob(Number(step.key));
      case 'drop_graph':
        await client.dropGraph(step.key);
        return null;
      case 'drop_namespace':
        await client.dropNamespace(step.key);
        return null;
      case 'has_namespace':
        return (await client.namespaces()).includes(step.key);
      case 'info':
        return (await client.collection(step.collection).info()).type;
      case 'token_for': {
        const { role, claims, life_seconds: lifeSeconds, queries } = step;
        const token = await client.tokenFor({ role, claims, lifeSeconds, queries });
        return Object.values((await client.sql(step.query, [token])).rows[0]!)[0];
      }
      case 'colocate':
        await client.colocate();
        return null;
      case 'collections':
        return (await client.collections()).map(({ name }) => name).sort();
      case 'get':
        return scope.get(step.ref);
      case 'put':
        return scope.put(step.ref, step.document, conditions);
      case 'patch':
        return scope.patch(step.ref, step.changes, conditions);
      case 'delete':
        return scope.delete(step.ref, conditions);
      case 'insert':
        return collection.insert(step.document, conditions);
      case 'batch_get':
        return scope.batchGet(step.refs);
      case 'batch_put':
        return collection.batchPut(step.documents, conditions);
      case 'batch_delete':
        return scope.batchDelete(step.refs, conditions);
      case 'import':
        return collection.import(step.lines, { onDuplicate: step.on_duplicate });
      case 'count':
        return (await collection.info({ exactCount: true })).count;
      case 'create_index':
        return collection.createIndex(step.spec);
      case 'indexes':
        return (await collection.indexes()).map(({ name }) => name);
      case 'drop_index':
        return collection.dropIndex(step.index);
      case 'truncate':
        return collection.truncate();
      case 'drop':
        return collection.drop();
      case 'query':
        return cursorOf(step, scope).all();
      case 'send':
        await cursorOf(step, scope);
        return null;
      case 'read_twice': {
        const cursor = cursorOf(step, scope);
        await cursor.first();
        return cursor.all();
      }
      case 'first':
        return cursorOf(step, scope).first();
      case 'pages':
        return sizesOfPages(cursorOf(step, scope), step.pause_ms);
      case 'take':
        return take(cursorOf(step, scope), step.count!);
      case 'stats': {
        const cursor = cursorOf(step, scope);
        await cursor.all();
        return { ...cursor.stats, warnings: cursor.warnings };
      }
      case 'sql': {
        const { notices: _notices, ...result } = await scope.sql(step.query, step.arguments, {
          notation: 'sql',
        });
        return {
          ...result,
          rows: result.rows.map((row) => result.columns.map(({ name }) => row[name])),
        };
      }
      case 'explain':
        return scope.explain(step.query, step.params);
      case 'graph_traverse': {
        const { start, max_depth, place } = step;
        const request = { start, max_depth, ...place } as TraverseRequest;
        return (await scope.graphTraverse(request)).nodes;
      }
      case 'shortest_path': {
        const { start, target, weight, k, place } = step;
        return scope.shortestPath({ start, target, weight, k, ...place } as ShortestPathRequest);
      }
      case 'vector_search':
        return scope.vectorSearch(given(step, ['embedding', 'k', 'filter']) as VectorSearchRequest);
      case 'search':
        return scope.search(given(step, ['query', 'filter']) as FulltextSearchRequest);
      case 'search_page':
        return scope.searchPage(
          given(step, [
            'query',
            'fields',
            'fuzzy',
            'offset',
            'limit',
            'facets',
          ]) as FulltextSearchRequest,
        );
      case 'hybrid_search':
        return scope.hybridSearch(given(step, ['query', 'embedding', 'k']) as HybridSearchRequest);
      case 'ts_put': {
        const { collection: name, tags, times = [], values = [] } = step;
        return scope.tsPut({ collection: name, series: [{ tags: tags ?? {}, times, values }] });
      }
      case 'ts_query':
        return scope.tsQuery(given(step, [...seriesPlace, 'limit']) as SeriesQueryRequest);
      case 'ts_aggregate':
        return scope.tsAggregate(
          given(step, [...seriesPlace, 'functions', 'every', 'fill']) as SeriesAggregateRequest,
        );
      case 'begin': {
        const isolation = step.isolation === undefined ? {} : { isolation: step.isolation };
        this.#open.set(step.key, await client.begin({ ...isolation, shardKey: step.shard_key }));
        return null;
      }
      case 'commit':
        return (await (scope as Transaction).commit()).state;
      case 'rollback':
        return (await (scope as Transaction).rollback()).state;
      case 'repeat':
        for (let i = 0; i < step.count!; i++)
          for (const each of step.steps!) await this.#run(each, scope);
        return null;
      case 'transaction':
        return this.#transaction(step);
      case 'read_changes':
        return client.readChanges(step);
      case 'follow_changes':
        return take(
          client.changes({ after: step.after, collection: step.collection }),
          step.count!,
        );
      case 'live':
        if (!this.#live.has(step.key))
          this.#live.set(step.key, client.live(step.query, step.params));
        return resultWith(this.#live.get(step.key)!, step.count!);
      case 'request':
        return client.request(step.method, step.path, { json: step.json });
      case 'close':
        return client.close();
      default:
        throw new Error(`unknown step ${step.do}`);
    }
  }

  /**
   * Runs the steps in a transaction. Steps marked `once` run outside it, on the first attempt
   * only.
   */
  async #transaction({ steps = [], isolation }: Step): Promise<number> {
    // With an option, this SDK sends a separate begin, as the others always do and the scripted servers expect.
    const options = isolation === undefined ? {} : { isolation };
    let attempts = 0;
    await this.#client.transaction(async (transaction) => {
      attempts++;
      for (const step of steps) {
        if (step.once !== true) await this.#run(step, transaction);
        else if (attempts === 1) await this.#run(step, this.#client);
      }
    }, options);
    return attempts;
  }
}

const cycle: unknown[] = [];
cycle.push(cycle);

const inexpressible: Readonly<Record<string, unknown>> = {
  cycle,
  'not a number': NaN,
  infinity: Infinity,
  bytes: new Uint8Array([1, 2, 3]),
  'half a surrogate pair': 'a\ud800',
  time: new Date('2026-01-02T03:04:05.678Z'),
  'whole second': new Date('2026-01-02T03:04:05Z'),
};

const seriesPlace = ['collection', 'tags', 'from', 'to'];

/** Picks the named properties that the step defines. */
function given(step: Step, names: readonly string[]): object {
  return Object.fromEntries(Object.entries(step).filter(([name]) => names.includes(name)));
}

function cursorOf({ query, params, options }: Step, scope: Scope): QueryCursor {
  return scope.query(query, params, options);
}

async function sizesOfPages(cursor: QueryCursor, pauseMs = 0): Promise<number[]> {
  const sizes: number[] = [];
  for await (const page of cursor.pages()) {
    sizes.push(page.length);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
  return sizes;
}

async function take(items: AsyncIterable<unknown>, count: number): Promise<unknown[]> {
  const taken: unknown[] = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}

function factsOf({ code, kind, retryable, message, position }: ThemisError): object {
  return { code, kind, retryable, message, ...(position === undefined ? {} : { position }) };
}

/** Runs a case, and returns its results as one line of JSON. */
export async function runCase(text: string): Promise<string> {
  const { id, ...source } = parseJson(text) as unknown as RunnerCase;
  const run = new Run({ id, ...source });
  const results: unknown[] = [];
  for (const step of source.steps) results.push(await run.attempt(step));
  await run.close();
  return stringifyJson({ id, results });
}

/** Waits for a result of a live query that has `count` rows. */
async function resultWith(
  results: AsyncIterator<unknown[], unknown[]>,
  count: number,
): Promise<unknown[]> {
  for (;;) {
    const { value } = await results.next();
    if (value.length === count) return value;
  }
}
