import { utf8Decode, utf8Encode, type DiskFile, type Env } from '@themisdb/base';
import { emptyHead, hashOfLine, type AuditEntry, type AuditHead } from './audit-chain.ts';
import { EventCounter } from './event-counter.ts';

/** The audited events. `docs/how-to/audit.md` describes when each is recorded. */
export const auditEvents = [
  'ACCESS_CHANGED',
  'ACCESS_DENIED',
  'BACKUP_COMPLETED',
  'BACKUP_READ',
  'STANDBY_READ',
  'CLUSTER_ROLE_CHANGED',
  'BACKUP_REQUESTED',
  'JOB_CANCELLED',
  'BACKUP_SCHEDULED',
  'CAPABILITY_DENIED',
  'CERTIFICATE_ISSUED',
  'CERTIFICATE_REVOKED',
  'CLOCK_CONFIRMED',
  'COLLECTION_DROPPED',
  'CREDENTIAL_USED',
  'DATA_READ',
  'DATA_WRITTEN',
  'INPUT_REFUSED',
  'KEY_DESTROYED',
  'KEY_ROTATED',
  'LOGIN',
  'LOGIN_FAILED',
  'LOG_LEVEL_CHANGED',
  'MAJORITY_RECOVERED',
  'MEMBER_CHANGED',
  'MTLS_CONNECTION_FAILED',
  'MTLS_CONNECTION_SUCCESS',
  'PERSON_ERASED',
  'RATE_LIMITED',
  'REBALANCE_INITIATED',
  'REQUEST_FAILED',
  'RESTORE_REQUESTED',
  'ROWS_READ',
  'SCHEMA_CHANGED',
  'SIGNATURE_FAILED',
  'SIGNATURE_VERIFIED',
  'SESSION_INTERRUPTED',
  'UPGRADE_FINALIZED',
] as const;

export type AuditEvent = (typeof auditEvents)[number];

type AuditEnv = Pick<Env, 'clock' | 'timers' | 'log'>;

type OpenFile = () => Promise<DiskFile>;

export type AuditDetails = Readonly<Record<string, unknown>>;

/** A page of the log. */
export interface AuditPage {
  readonly lines: readonly string[];
  /** The byte offset of the next page; undefined on the last page. */
  readonly next: number | undefined;
}

/** What request handlers use of an `AuditLog`. */
export type AuditTrail = Pick<
  AuditLog,
  'record' | 'count' | 'read' | 'head' | 'openedMs' | 'close'
>;

const folder = 'audit';
const path = `${folder}/log.jsonl`;
const pageBytes = 1 << 20;
/** A misbehaving client can cause these events constantly, so they are aggregated per minute. */
const frequentEvents: ReadonlySet<AuditEvent> = new Set([
  'STANDBY_READ',
  'INPUT_REFUSED',
  'RATE_LIMITED',
]);

/**
 * This node's audit log. Concurrent entries share one disk sync (group commit). Events that clients can
 * cause at will are aggregated per second or minute, so that they cannot fill the disk.
 *
 * The file is reopened for each read and write, because a text editor saves by replacing the file. A
 * handle that stayed open would still refer to the old file: reads would miss the edit, and new entries
 * would be lost.
 *
 * @example
 * const audit = await AuditLog.open(env);
 * await audit.record('COLLECTION_DROPPED', { who: 'anna', collection: 'films' });
 */
export class AuditLog {
  readonly openedMs: number;
  readonly #open: OpenFile;
  readonly #env: AuditEnv;
  /** Called for every event; used for metrics. */
  onEvent: (event: AuditEvent) => void = () => undefined;
  /** `#last` is the newest entry; `#head` is the newest durable one. */
  #last: AuditHead;
  #head: AuditHead;
  /** The file offset of a write that has not succeeded yet. A retry overwrites from there. */
  #unfinishedAt: number | undefined;
  #isClosed = false;
  #waiting: string[] = [];
  /** The write that is scheduled but has not started, and that new entries can therefore join. */
  #nextWrite: Promise<void> | undefined;
  #lastWrite: Promise<void> = Promise.resolve();
  readonly #bySecond: EventCounter;
  readonly #byMinute: EventCounter;

  private constructor(open: OpenFile, env: AuditEnv, head: AuditHead) {
    this.#open = open;
    this.#env = env;
    this.#last = this.#head = head;
    this.#bySecond = new EventCounter(env.timers, 1000, this.#writeCounted);
    this.#byMinute = new EventCounter(env.timers, 60_000, this.#writeCounted);
    this.openedMs = env.clock.nowMs();
  }

  /** Opens `audit/log.jsonl` in the data folder, removing a final entry that a crash left incomplete. */
  static async open(env: Pick<Env, 'clock' | 'timers' | 'log' | 'disk'>): Promise<AuditLog> {
    await env.disk.makeDirectory(folder);
    const log = await AuditLog.on(() => env.disk.open(path, { create: true }), env);
    await env.disk.syncDirectory(folder);
    return log;
  }

  /** Opens the log on the given file and continues its hash chain. */
  static async on(open: OpenFile, env: AuditEnv): Promise<AuditLog> {
    return new AuditLog(open, env, await withFile(open, recover));
  }

  /** The newest durable entry. */
  get head(): AuditHead {
    return this.#head;
  }

  /** Appends an entry and resolves with its number when it is durable. */
  record(event: AuditEvent, details: AuditDetails): Promise<number> {
    this.onEvent(event);
    const written = this.#append(event, details);
    const { n } = this.#last;
    return written.then(() => n);
  }

  /** Counts an event. Identical events are written later as a single entry. */
  count(event: AuditEvent, details: AuditDetails): void {
    this.onEvent(event);
    if (this.#isClosed) return;
    (frequentEvents.has(event) ? this.#byMinute : this.#bySecond).add(event, details);
  }

  /** Reads one page of entries. `position` is a byte offset: 0, or `next` of the previous page. */
  async read(position: number): Promise<AuditPage> {
    await this.#lastWrite;
    return withFile(this.#open, async (file) => {
      const size = await file.size();
      const bytes = await file.read(position, Math.max(0, Math.min(pageBytes, size - position)));
      const length = bytes.lastIndexOf(newline) + 1;
      const lines = utf8Decode(bytes.subarray(0, length)).split('\n').slice(0, -1);
      const next = position + length;
      return { lines, next: length === 0 || next >= size ? undefined : next };
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#bySecond.flush();
    this.#byMinute.flush();
    await this.#lastWrite;
  }

  readonly #writeCounted = (event: AuditEvent, details: AuditDetails): void => {
    this.#append(event, details).catch((error: unknown) => {
      this.#env.log.write('error', 'the audit log cannot be written', { error: String(error) });
    });
  };

  #append(event: AuditEvent, details: AuditDetails): Promise<void> {
    const { n, hash: previous } = this.#last;
    const time = new Date(this.#env.clock.nowMs()).toISOString();
    const entry: AuditEntry = { n: n + 1, time, event, ...details, previous };
    const line = JSON.stringify(entry);
    this.#last = { n: n + 1, hash: hashOfLine(line) };
    this.#waiting.push(line);
    if (this.#nextWrite !== undefined) return this.#nextWrite;
    const next = this.#lastWrite.then(() => {
      this.#nextWrite = undefined;
      return this.#write();
    });
    this.#nextWrite = next;
    this.#lastWrite = next.catch(() => undefined);
    return next;
  }

  /** If the write fails, its lines stay queued for the next write, so that the chain has no gap. */
  async #write(): Promise<void> {
    const count = this.#waiting.length;
    const last = this.#last;
    const bytes = utf8Encode(`${this.#waiting.join('\n')}\n`);
    await withFile(this.#open, async (file) => {
      this.#unfinishedAt ??= await file.size();
      await file.write(this.#unfinishedAt, bytes);
      await file.datasync();
    });
    this.#waiting.splice(0, count);
    this.#unfinishedAt = undefined;
    this.#head = last;
  }
}

const newline = 0x0a;

/**
 * Returns the entry number and hash of a log line. A damaged line is tolerated here, so that the node
 * can still start. `AuditCheck` reports the damage later.
 */
function headOf(line: string): AuditHead {
  const n = Number(/^\{"n":(\d+),/.exec(line)?.[1] ?? 0);
  return { n, hash: hashOfLine(line) };
}

/** Truncates an incomplete final line and returns the head of the log. */
async function recover(file: DiskFile): Promise<AuditHead> {
  const size = await file.size();
  const start = Math.max(0, size - pageBytes);
  const bytes = await file.read(start, size - start);
  const end = start + bytes.lastIndexOf(newline) + 1;
  if (end < size) await file.truncate(end);
  const last = utf8Decode(bytes.subarray(0, end - start))
    .trimEnd()
    .split('\n')
    .at(-1)!;
  return last === '' ? emptyHead : headOf(last);
}

async function withFile<T>(open: OpenFile, use: (file: DiskFile) => Promise<T>): Promise<T> {
  const file = await open();
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}
