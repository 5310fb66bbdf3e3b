import { readFile } from 'node:fs/promises';
import { Cancellation, readTextFile, replaceTextFile, type Env } from '@themisdb/base';
import type { ServerConfig } from '../config/server-config.ts';
import { entryOf } from './audit-chain.ts';
import type { AuditLog } from './audit-log.ts';

/** Holds the number of the last entry that the collector has taken. */
const file = 'audit-sent';
const everyMs = 1000;
const timeoutMs = 10_000;

/**
 * Posts the audit log to `audit.url`, in order and each entry at least once. The log itself is the queue, so a
 * collector that is away holds up no request and misses nothing.
 */
export class AuditForwarder {
  readonly #audit: AuditLog;
  readonly #env: Pick<Env, 'timers' | 'log' | 'disk'>;
  readonly #config: ServerConfig;
  /** The number of entries at the start. */
  readonly #found: number;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #sent: number | undefined;
  #position = 0;
  #problem: string | undefined;

  constructor(audit: AuditLog, env: Pick<Env, 'timers' | 'log' | 'disk'>, config: ServerConfig) {
    this.#audit = audit;
    this.#env = env;
    this.#config = config;
    this.#found = audit.head.n;
    this.#running = this.#run();
  }

  /** The number of entries that the collector has not taken yet. */
  get unsent(): number {
    return this.#audit.head.n - (this.#sent ?? 0);
  }

  /** Tries for a moment to send the rest. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
    await this.#tryToSend(AbortSignal.timeout(everyMs));
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      await this.#tryToSend(signal);
      await this.#env.timers.sleep(everyMs, signal).catch(() => undefined);
    }
  }

  async #tryToSend(signal: AbortSignal): Promise<void> {
    try {
      this.#sent ??= await this.#sentBefore();
      while (this.unsent > 0 && !signal.aborted) await this.#sendPage(signal);
      this.#problem = undefined;
    } catch (error) {
      const reason = String((error as Error).cause ?? error);
      if (reason !== this.#problem && !signal.aborted)
        this.#env.log.write('warn', 'the audit log cannot be sent to audit.url', { reason });
      this.#problem = reason;
    }
  }

  /** A log that is shorter than what was sent has been replaced, and is sent whole. */
  async #sentBefore(): Promise<number> {
    if (this.#config.engine === 'memory') return 0;
    const sent = Number(await readTextFile(this.#env.disk, file));
    return sent <= this.#found ? sent : 0;
  }

  async #sendPage(signal: AbortSignal): Promise<void> {
    const { cluster, engine } = this.#config;
    const { lines } = await this.#audit.read(this.#position);
    if (lines.length === 0) {
      this.#position = 0;
      throw new Error('the file was changed while the node ran');
    }
    const entries = lines
      .map((line) => ({ ...entryOf(line), cluster: cluster.id, node: cluster.node || 1, line }))
      .filter(({ n = 0 }) => n > this.#sent!);
    if (entries.length > 0) {
      await this.#post(entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''), signal);
      this.#sent = entries.at(-1)!.n;
      if (engine !== 'memory') await replaceTextFile(this.#env.disk, file, String(this.#sent));
    }
    this.#position += Buffer.byteLength(lines.join('\n')) + 1;
  }

  async #post(body: string, signal: AbortSignal): Promise<void> {
    const { url, authorizationFile } = this.#config.audit;
    const authorization = authorizationFile && (await readFile(authorizationFile, 'utf8')).trim();
    // The error of fetch would quote the secret.
    if (/[^ -~]/.test(authorization))
      throw new Error('audit.authorizationFile must have one line of ASCII');
    const limit = new Cancellation()
      .follow(signal)
      .after(this.#env.timers, timeoutMs, () => 'the collector does not answer');
    const answer = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/x-ndjson', ...(authorization && { authorization }) },
      body,
      redirect: 'error',
      signal: limit.signal,
    }).finally(() => limit.end());
    await answer.body?.cancel();
    if (!answer.ok) throw new Error(`the collector answered with status ${answer.status}`);
  }
}
