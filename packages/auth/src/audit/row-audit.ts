/**
 * Records who has read which rows of the tables with the parameter `audit`.
 *
 * A read does not wait for the disk. The rows are collected for a second, by reader and table, and then written as
 * `ROWS_READ`. While the log cannot be written, the reads of these tables are refused.
 *
 * Keys can be personal data, and the log is never rewritten. It therefore has only their hashes under a key of the cluster.
 */
import { hash } from 'node:crypto';
import {
  isArray,
  isThemisError,
  orElse,
  Serial,
  TimeSlice,
  type Env,
  type TimerHandle,
  type Value,
} from '@themisdb/base';
import {
  isAudited,
  parentOf,
  shownNameOf,
  type Catalog,
  type CollectionInfo,
} from '@themisdb/catalog';
import {
  backgroundWorker,
  nameOf,
  personOf,
  type Principal,
  type ReadAudit,
  type ReadTrail,
} from '@themisdb/database';
import { parseJson, uuidNamespaceOf, uuidOfPlainKey, type Uuid } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import { keyOfPrimaryKey } from '@themisdb/storage';
import type { AuthState } from '../state/auth-state.ts';
import type { AuditDetails, AuditTrail } from './audit-log.ts';

const collectMs = 1000;
/** A statement that reads more rows at once counts as a read of the whole table. */
const rowsOfReadMax = 10_000;
/** Bounds the memory of one reader and table. */
const rowsOfGroupMax = 200_000;
const rowsPerEntry = 1000;
const keyColumnsMax = 32;

interface Group {
  readonly facts: AuditDetails;
  /** Undefined stands for all rows. */
  rows: Set<Uuid> | undefined;
}

export interface RowAuditDeps {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>;
  readonly audit: Pick<AuditTrail, 'record'>;
  readonly access: Pick<AuthState, 'auditKey'>;
  readonly catalog: () => Catalog;
}

/** A uuid has a fixed length, so a hash with the key in front is a safe MAC. 96 bits remain. */
const hashOfRow = (key: string, row: Uuid): string =>
  hash('sha256', key + row, 'base64url').slice(0, 16);

/** Returns the `_key`s that a text may stand for. Any column of a primary key can be the shard key, now or earlier. */
function keysFor(text: string): string[] {
  const parsed = orElse(
    () => parseJson(text),
    () => null,
  ) as Value;
  const isComposite = isArray(parsed) && parsed.length > 1 && parsed.length <= keyColumnsMax;
  const keys = (isComposite ? [[text], parsed] : [[text]]).flatMap((values) =>
    [-1, ...values.keys()].flatMap((shardKeyAt) => keyOfPrimaryKey(values, shardKeyAt) ?? []),
  );
  return [...new Set([text, ...keys])];
}

/** A search for a table must find the reads of its partitions, whichever of them the reader has named. */
function partitionFactsOf(table: CollectionInfo, catalog: Catalog): AuditDetails {
  const ancestors: string[] = [];
  for (let each = parentOf(table, catalog); each !== undefined; each = parentOf(each, catalog))
    ancestors.push(shownNameOf(each));
  return ancestors.length === 0 ? {} : { partition_of: ancestors };
}

export class RowAudit implements ReadAudit {
  readonly #deps: RowAuditDeps;
  readonly #writes = new Serial();
  #groups = new Map<string, Group>();
  #timer: TimerHandle | undefined;
  #failure: Error | undefined;
  #isClosed = false;

  constructor(deps: RowAuditDeps) {
    this.#deps = deps;
  }

  open(principal: Principal, table: CollectionInfo): ReadTrail | undefined {
    if (principal === backgroundWorker || !isAudited(table, this.#deps.catalog())) return undefined;
    if (this.#failure !== undefined) throw this.#failure;
    const [who, person] = [nameOf(principal), personOf(principal)?.id];
    const id = `${table.id} ${who} ${person}`;
    const group = (): Group => {
      let found = this.#groups.get(id);
      if (found !== undefined) return found;
      const facts = {
        who,
        ...(person?.startsWith('"') === true && { person: JSON.parse(person) as string }),
        namespace: table.namespace,
        table: shownNameOf(table),
        ...partitionFactsOf(table, this.#deps.catalog()),
      };
      this.#groups.set(id, (found = { facts, rows: new Set() }));
      this.#schedule();
      return found;
    };
    let count = 0;
    return {
      add(row) {
        const current = group();
        if (current.rows === undefined) return;
        if (++count > rowsOfReadMax || current.rows.size >= rowsOfGroupMax)
          current.rows = undefined;
        else current.rows.add(row);
      },
      addAll: () => void (group().rows = undefined),
    };
  }

  /**
   * Returns the hashes under which a row can appear. Its uuid depends on whether its table has a shard key.
   * @param key Its `_key`, or its primary key. Several columns are a JSON array.
   */
  async hashesOf(namespace: string, key: string): Promise<string[]> {
    const uuidNamespace = uuidNamespaceOf(namespace);
    const uuids = keysFor(key).flatMap((each) => [
      uuidOfPlainKey(uuidNamespace, each),
      uuidOfKey({ uuidNamespace, shardKey: '' }, each),
    ]);
    const secret = await this.#deps.access.auditKey();
    return uuids.map((uuid) => hashOfRow(secret, uuid));
  }

  /** Writes the rows that have been collected. Never rejects. */
  flush(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    return this.#writes.run(async () => {
      if (this.#groups.size === 0 && this.#failure === undefined) return;
      try {
        await this.#write();
        this.#failure = undefined;
      } catch (error) {
        if (this.#failure === undefined)
          this.#deps.env.log.write('error', 'reads cannot be audited', { error: String(error) });
        this.#failure = error as Error;
        this.#schedule();
      }
    });
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.flush();
  }

  #schedule(): void {
    if (!this.#isClosed)
      this.#timer ??= this.#deps.env.timers.after(collectMs, () => void this.flush());
  }

  /** The log keeps the entries that it has failed to write, and writes them with the next one. */
  async #write(): Promise<void> {
    const { access, audit, env } = this.#deps;
    const key = await access.auditKey();
    const groups = this.#groups;
    this.#groups = new Map();
    const entries: AuditDetails[] = [];
    const slice = TimeSlice.background(env);
    for (const { facts, rows } of groups.values()) {
      if (rows === undefined) entries.push({ ...facts, all_rows: true });
      for (const left = [...(rows ?? [])]; left.length > 0;) {
        entries.push({
          ...facts,
          rows: left.splice(-rowsPerEntry).map((row) => hashOfRow(key, row)),
        });
        if (slice.isOver) await slice.pause();
      }
    }
    const written = entries.map((entry) => audit.record('ROWS_READ', entry));
    if (this.#failure !== undefined) {
      const code = isThemisError(this.#failure) ? this.#failure.code : 'INTERNAL';
      written.push(audit.record('REQUEST_FAILED', { request: 'auditing reads', code }));
    }
    await Promise.all(written);
  }
}
