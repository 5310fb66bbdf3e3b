import { LRUCache } from 'lru-cache';
import { normalizeStatement } from '@themisdb/aql';
import {
  isThemisError,
  readTextFile,
  replaceTextFile,
  Serial,
  type Disk,
  type Env,
} from '@themisdb/base';
import {
  allNamespaces,
  mustBeAllowed,
  systemNamespace,
  type OpenDatabase,
  type Owner,
} from '@themisdb/database';
import type { QueryAdvice, SlowQueryBody } from '@themisdb/protocol';
import type { FinishedQuery } from '@themisdb/query';
import { normalizeSql } from '@themisdb/sql';
import { z } from 'zod';
import {
  bucketOf,
  emptyTotals,
  fingerprintOf,
  roundMs,
  totalsSchema,
  type StatementTotals,
} from './statement-totals.ts';

export const slowQuerySchema: z.ZodType<SlowQueryBody> = z
  .object({
    time: z.string().meta({ description: 'When the query ended.' }),
    node: z.int(),
    fingerprint: z.string(),
    namespace: z.string(),
    user: z.string().optional(),
    statement: z.string().meta({ description: 'The query without its literals.' }),
    duration_ms: z.number(),
    rows_read: z.number(),
    rows_returned: z.number(),
    error: z.string().optional().meta({ description: 'The error code, if the query failed.' }),
    plan: z.string(),
  })
  .meta({ id: 'SlowQuery' });

const file = 'statements';
const savedSchema = z.object({ statements: z.array(totalsSchema), slow: z.array(slowQuerySchema) });

export const slowQueriesMax = 500;
/** An overloaded node finds every query slow, and must not flood its log as well. */
const logLinesPerSecondMax = 10;
/** A statement's plan is summarized again after this time, even if the catalog has not changed. */
const summaryLifeMs = 1000;
const saveEveryMs = 300_000;

export interface StatementStatisticsOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  /** Undefined if the statistics are not kept across restarts. */
  readonly disk: Disk | undefined;
  readonly node: number;
  readonly statementsMax: number;
  readonly slowMs: number;
}

interface Entry {
  readonly totals: StatementTotals;
  /** When `totals.plan` was made, and for which catalog. */
  summarizedMs: number;
  catalogVersion: number;
}

/**
 * The statistics by statement and the slow-query log of one node, in the manner of pg_stat_statements.
 *
 * Neither holds a literal, a parameter value or an error message. When the table is full, the quarter with the least
 * total time is dropped, so a flood of unique statements does not displace the expensive ones.
 */
export class StatementStatistics {
  /** The number of slow queries since the start. */
  slowCount = 0;
  /** The number of statements that were dropped for lack of space. */
  evictions = 0;
  /** The time for which all statements have waited for locks since the start. */
  lockWaitMs = 0;
  readonly #options: StatementStatisticsOptions;
  /** By namespace and normalized statement. */
  readonly #entries = new Map<string, Map<string, Entry>>();
  /** By syntax tree, so that a repeated query is normalized only once. */
  readonly #normalized = new WeakMap<object, string>();
  /** The normalized texts of the statements that have waited for locks. */
  readonly #waiting = new LRUCache<string, string>({
    maxSize: 65_536,
    sizeCalculation: (_, text) => text.length + 1,
    memoMethod: (text) => normalizeSql(text),
  });
  readonly #saves = new Serial();
  #size = 0;
  #slow: SlowQueryBody[] = [];
  #logged = { second: 0, lines: 0 };
  #isSaved = true;

  constructor(options: StatementStatisticsOptions) {
    this.#options = options;
  }

  readonly record = (query: FinishedQuery): void => {
    const { request, ast, stats, durationMs, errorCode, lockWaitMs = 0 } = query;
    // After NOT_LEADER the request is forwarded, and counted by the node that runs it.
    if (errorCode === 'NOT_LEADER' || request.namespace === systemNamespace) return;
    let statement = this.#normalized.get(ast);
    if (statement === undefined) {
      statement = (request.sql === undefined ? normalizeStatement : normalizeSql)(request.text);
      this.#normalized.set(ast, statement);
    }
    const entry =
      this.#entries.get(request.namespace)?.get(statement) ??
      this.#add(emptyTotals(request.namespace, statement));
    const { totals } = entry;
    const nowMs = Math.round(this.#options.env.clock.nowMs());
    const bucket = bucketOf(durationMs);
    totals.calls++;
    totals.retries += stats.conflictRetries;
    totals.totalMs += durationMs;
    totals.lockWaitMs += lockWaitMs;
    this.lockWaitMs += lockWaitMs;
    totals.rowsRead += stats.scannedFull + stats.scannedIndex;
    totals.rowsDiscarded += stats.filtered;
    totals.rowsReturned += stats.rowsReturned;
    totals.spilledBytes += stats.spilledBytes ?? 0;
    totals.maxMs = Math.max(totals.maxMs, durationMs);
    totals.maxMemoryBytes = Math.max(totals.maxMemoryBytes, stats.peakMemoryUsage);
    totals.histogram[bucket] = (totals.histogram[bucket] ?? 0) + 1;
    totals.lastMs = nowMs;
    if (errorCode === undefined) totals.rowsWritten += stats.writesExecuted;
    else {
      totals.errors++;
      totals.lastError = errorCode;
    }
    this.#isSaved = false;
    const isSlow = durationMs >= this.#options.slowMs;
    const isStale =
      entry.catalogVersion !== query.catalogVersion ||
      Math.abs(nowMs - entry.summarizedMs) >= summaryLifeMs;
    if (isSlow || isStale) {
      const { plan, advice } = query.summarize();
      totals.plan = plan;
      totals.advice = advice.filter((each) => isNamedIn(totals.statement, each));
      entry.summarizedMs = nowMs;
      entry.catalogVersion = query.catalogVersion;
    }
    if (isSlow) this.#logSlow(query, totals);
  };

  /** Adds the wait of an SQL session to a statement that has been recorded. */
  readonly recordLockWait = (namespace: string, text: string, waitedMs: number): void => {
    const entry = this.#entries.get(namespace)?.get(this.#waiting.memo(text));
    if (entry !== undefined) entry.totals.lockWaitMs += waitedMs;
    this.lockWaitMs += waitedMs;
  };

  /** Lists the statements of a namespace, or with `*` of all. */
  statements(namespace: string): StatementTotals[] {
    return [...this.#entries]
      .filter(([name]) => covers(namespace, name))
      .flatMap(([, entries]) => [...entries.values()].map(({ totals }) => totals));
  }

  /** Lists the most recent slow queries of a namespace, or with `*` of all, oldest first. */
  slowQueries(namespace: string): SlowQueryBody[] {
    return this.#slow.filter((query) => covers(namespace, query.namespace));
  }

  /** Forgets the statements and slow queries of a namespace, or with `*` of all. */
  reset(namespace: string): void {
    for (const totals of this.statements(namespace)) this.#remove(totals);
    this.#slow = this.#slow.filter((query) => !covers(namespace, query.namespace));
    this.#isSaved = false;
  }

  /** Reads the statistics of the last run. A damaged file is ignored, because it holds no data of the users. */
  async load(): Promise<void> {
    const { disk, env, statementsMax } = this.#options;
    if (disk === undefined || statementsMax === 0) return;
    try {
      const text = await readTextFile(disk, file);
      if (text === undefined) return;
      const { statements, slow } = savedSchema.parse(JSON.parse(text));
      for (const totals of statements) this.#add(totals);
      this.#slow = slow.slice(-slowQueriesMax);
    } catch (error) {
      env.log.write('warn', `${file} is unreadable; statement statistics start empty`, {
        code: isThemisError(error) ? error.code : 'DATA_CORRUPT',
      });
    }
  }

  /** Saves the statistics if they have changed. A failure is logged. */
  save(): Promise<void> {
    const { disk, env } = this.#options;
    return this.#saves.run(async () => {
      if (disk === undefined || this.#isSaved) return;
      this.#isSaved = true;
      const text = JSON.stringify({ statements: this.statements(allNamespaces), slow: this.#slow });
      await replaceTextFile(disk, file, text).catch((error: unknown) => {
        this.#isSaved = false;
        env.log.write('warn', 'statement statistics could not be saved', { error: String(error) });
      });
    });
  }

  /** Saves the statistics every five minutes until `stopping` aborts. */
  keepSaving(stopping: AbortSignal): void {
    if (this.#options.disk === undefined || stopping.aborted) return;
    const cancel = (): void => timer.cancel();
    const timer = this.#options.env.timers.after(saveEveryMs, () => {
      stopping.removeEventListener('abort', cancel);
      void this.save().then(() => this.keepSaving(stopping));
    });
    stopping.addEventListener('abort', cancel);
  }

  #add(totals: StatementTotals): Entry {
    if (this.#size >= this.#options.statementsMax) this.#evict();
    let entries = this.#entries.get(totals.namespace);
    if (entries === undefined) this.#entries.set(totals.namespace, (entries = new Map()));
    const entry = { totals, summarizedMs: 0, catalogVersion: -1 };
    entries.set(totals.statement, entry);
    this.#size++;
    return entry;
  }

  #evict(): void {
    const all = this.statements(allNamespaces).sort((a, b) => a.totalMs - b.totalMs);
    for (const totals of all.slice(0, Math.ceil(all.length / 4))) {
      this.#remove(totals);
      this.evictions++;
    }
  }

  #remove({ namespace, statement }: StatementTotals): void {
    const entries = this.#entries.get(namespace)!;
    entries.delete(statement);
    if (entries.size === 0) this.#entries.delete(namespace);
    this.#size--;
  }

  #logSlow(
    { request, durationMs, stats, errorCode }: FinishedQuery,
    { namespace, statement, plan, lastMs }: StatementTotals,
  ): void {
    const { env, node } = this.#options;
    const fields = {
      fingerprint: fingerprintOf(statement),
      namespace,
      user: request.user ?? undefined,
      statement,
      duration_ms: roundMs(durationMs),
      rows_read: stats.scannedFull + stats.scannedIndex,
      rows_returned: stats.rowsReturned,
      error: errorCode,
      plan,
    };
    this.slowCount++;
    this.#slow.push({ time: new Date(lastMs).toISOString(), node, ...fields });
    if (this.#slow.length > slowQueriesMax) this.#slow.shift();
    const second = Math.floor(lastMs / 1000);
    if (second !== this.#logged.second) this.#logged = { second, lines: 0 };
    if (this.#logged.lines++ < logLinesPerSecondMax) env.log.write('info', 'slow query', fields);
  }
}

/** Checks that a caller may read `pg_stat_statements`. @throws PERMISSION_DENIED */
export function mustReadStatements(caller: Owner, database: OpenDatabase): void {
  if (!readsAllStats(caller, database)) mustBeAllowed(caller, 'query:manage', database.isAllowed);
}

/** The members of `pg_monitor` and `pg_read_all_stats` see the statements of others, but cannot end them. */
export function readsAllStats({ principal, namespace }: Owner, database: OpenDatabase): boolean {
  return (
    database.privileges.rolesOf(principal).includes('pg_read_all_stats') &&
    database.isAllowed(principal, { permission: 'server:observe', namespace })
  );
}

function covers(wanted: string, namespace: string): boolean {
  return wanted === allNamespaces || wanted === namespace;
}

/** In `d[@name]` and `d["name"]` the attribute is a value, which advice must not reveal. That for SQL has no such names. */
function isNamedIn(text: string, { type, fields, statement }: QueryAdvice): boolean {
  if (type !== 'create-index' || statement !== undefined) return true;
  const names = new Set(text.match(/(?<=\.)\w+|(?<=\.`)[^`]+/g));
  return fields
    .flatMap((field) => field.replace(/\[\*\]|\w+\(|\)/g, '').split('.'))
    .every((name) => names.has(name));
}
