import { utf8Decode, utf8Encode, type DiskFile, type Env } from '@themisdb/base';
import { emptyHead, hashOfLine, type AuditEntry, type AuditHead } from './audit-chain.ts';
import { Tally } from './tally.ts';

/** What is written down. `docs/how-to/audit.md` says when. */
export const auditEvents = [
  'ACCESS_CHANGED',
  'ACCESS_DENIED',
  'BACKUP_COMPLETED',
  'BACKUP_READ',
  'CAPABILITY_DENIED',
  'CERTIFICATE_ISSUED',
  'CERTIFICATE_REVOKED',
  'COLLECTION_DROPPED',
  'CREDENTIAL_USED',
  'INPUT_REFUSED',
  'KEY_DESTROYED',
  'KEY_ROTATED',
  'LOGIN',
  'LOGIN_FAILED',
  'MEMBER_CHANGED',
  'MTLS_CONNECTION_FAILED',
  'MTLS_CONNECTION_SUCCESS',
  'RATE_LIMITED',
  'REBALANCE_INITIATED',
  'REQUEST_FAILED',
  'SIGNATURE_FAILED',
  'SIGNATURE_VERIFIED',
] as const;

export type AuditEvent = (typeof auditEvents)[number];

type AuditEnv = Pick<Env, 'clock' | 'timers' | 'log'>;

type OpenFile = () => Promise<DiskFile>;

export type AuditFacts = Readonly<Record<string, unknown>>;

/** A page of the log. */
export interface AuditPage {
  readonly lines: readonly string[];
  /** Where the next page begins; undefined at the end. */
  readonly next: number | undefined;
}

const folder = 'audit';
const path = `${folder}/log.jsonl`;
const pageBytes = 1 << 20;
/** A careless program causes these all day, so they are written once a minute. */
const frequentEvents: ReadonlySet<AuditEvent> = new Set(['INPUT_REFUSED', 'RATE_LIMITED']);

/**
 * The audit log of this node. Entries of one moment share a sync of the disk. Refusals are counted and
 * written once a second or a minute, so nobody can fill the disk with them.
 *
 * The file is opened anew for each use. An editor replaces it with another one, and a handle that stayed open would
 * go on showing the untouched lines, and write where nobody can read.
 */
export class AuditLog {
  readonly openedMs: number;
  readonly #open: OpenFile;
  readonly #env: AuditEnv;
  /** Told of every event, for metrics. */
  onEvent: (event: AuditEvent) => void = () => undefined;
  /** The newest entry, and the newest one on disk. */
  #last: AuditHead;
  #head: AuditHead;
  /** Where a write began that has not succeeded yet. */
  #unfinishedAt: number | undefined;
  #isClosed = false;
  #waiting: string[] = [];
  /** The next write; it has not begun. */
  #nextWrite: Promise<void> | undefined;
  #lastWrite: Promise<void> = Promise.resolve();
  readonly #bySecond: Tally;
  readonly #byMinute: Tally;

  private constructor(open: OpenFile, env: AuditEnv, head: AuditHead) {
    this.#open = open;
    this.#env = env;
    this.#last = this.#head = head;
    this.#bySecond = new Tally(env.timers, 1000, this.#writeCounted);
    this.#byMinute = new Tally(env.timers, 60_000, this.#writeCounted);
    this.openedMs = env.clock.nowMs();
  }

  /** Opens the log in the folder `audit` of the data folder. An entry cut short by a crash is removed. */
  static async open(env: Pick<Env, 'clock' | 'timers' | 'log' | 'disk'>): Promise<AuditLog> {
    await env.disk.makeDirectory(folder);
    const log = await AuditLog.on(() => env.disk.open(path, { create: true }), env);
    await env.disk.syncDirectory(folder);
    return log;
  }

  /** Continues the log in a file. */
  static async on(open: OpenFile, env: AuditEnv): Promise<AuditLog> {
    return new AuditLog(open, env, await withFile(open, recover));
  }

  /** The newest entry on disk. */
  get head(): AuditHead {
    return this.#head;
  }

  /** Writes an entry; resolves when it is on disk. */
  record(event: AuditEvent, facts: AuditFacts): Promise<void> {
    this.onEvent(event);
    return this.#append(event, facts);
  }

  /** Counts an event, which is written later, together with others like it. */
  count(event: AuditEvent, facts: AuditFacts): void {
    this.onEvent(event);
    if (this.#isClosed) return;
    (frequentEvents.has(event) ? this.#byMinute : this.#bySecond).add(event, facts);
  }

  /** Reads the entries from a position on, which is 0 or the `next` of the page before. */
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

  readonly #writeCounted = (event: AuditEvent, facts: AuditFacts): void => {
    this.#append(event, facts).catch((error: unknown) => {
      this.#env.log.write('error', 'the audit log cannot be written', { error: String(error) });
    });
  };

  #append(event: AuditEvent, facts: AuditFacts): Promise<void> {
    const { n, hash: previous } = this.#last;
    const time = new Date(this.#env.clock.nowMs()).toISOString();
    const entry: AuditEntry = { n: n + 1, time, event, ...facts, previous };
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

  /** Lines that cannot be written stay for the next time, or the chain would have a gap. */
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

/** A last line that was damaged still counts: the check names it. */
function headOf(line: string): AuditHead {
  const n = Number(/^\{"n":(\d+),/.exec(line)?.[1] ?? 0);
  return { n, hash: hashOfLine(line) };
}

/** Removes an unfinished line, and finds the last whole one. */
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
