import { readFile } from 'node:fs/promises';
import { Cancellation, readTextFile, replaceTextFile, type Env } from '@themisdb/base';
import { entryOf } from './audit-chain.ts';
import type { AuditLog } from './audit-log.ts';

/** The file that holds the number of the last entry that the collector acknowledged. */
const file = 'audit-sent';
const everyMs = 1000;
const timeoutMs = 10_000;

export interface AuditForwarderOptions {
  /** The collector's URL. */
  readonly url: string;
  /** The file with the value of the Authorization header; empty for none. */
  readonly authorizationFile: string;
  /** The cluster ID and node ID, which are added to each entry. */
  readonly cluster: string;
  readonly node: number;
  /** Whether the audit log survives a restart, so that the forwarder has to save its position. */
  readonly isDurable: boolean;
}

/**
 * Posts the audit log to a collector (`audit.url`), in order and at least once. The log itself is the
 * queue, so an unavailable collector neither delays requests nor misses entries.
 */
export class AuditForwarder {
  readonly #audit: AuditLog;
  readonly #env: Pick<Env, 'timers' | 'log' | 'disk'>;
  readonly #options: AuditForwarderOptions;
  /** The number of entries in the log at startup. */
  readonly #found: number;
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #sent: number | undefined;
  #position = 0;
  #problem: string | undefined;

  constructor(
    audit: AuditLog,
    env: Pick<Env, 'timers' | 'log' | 'disk'>,
    options: AuditForwarderOptions,
  ) {
    this.#audit = audit;
    this.#env = env;
    this.#options = options;
    this.#found = audit.head.n;
    this.#running = this.#run();
  }

  /** The number of entries that the collector has not acknowledged yet. */
  get unsent(): number {
    return this.#audit.head.n - (this.#sent ?? 0);
  }

  /** Stops forwarding, after trying for up to a second to send the remaining entries. */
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

  /**
   * Reads the saved position. If the log is shorter than that, it was replaced and is sent from the
   * start.
   */
  async #sentBefore(): Promise<number> {
    if (!this.#options.isDurable) return 0;
    const sent = Number(await readTextFile(this.#env.disk, file));
    return sent <= this.#found ? sent : 0;
  }

  async #sendPage(signal: AbortSignal): Promise<void> {
    const { cluster, node, isDurable } = this.#options;
    const { lines } = await this.#audit.read(this.#position);
    if (lines.length === 0) {
      this.#position = 0;
      throw new Error('the file was changed while the node ran');
    }
    const entries = lines
      .map((line) => ({ ...entryOf(line), cluster, node, line }))
      .filter(({ n = 0 }) => n > this.#sent!);
    if (entries.length > 0) {
      await this.#post(entries.map((entry) => `${JSON.stringify(entry)}\n`).join(''), signal);
      this.#sent = entries.at(-1)!.n;
      if (isDurable) await replaceTextFile(this.#env.disk, file, String(this.#sent));
    }
    this.#position += Buffer.byteLength(lines.join('\n')) + 1;
  }

  async #post(body: string, signal: AbortSignal): Promise<void> {
    const { url, authorizationFile } = this.#options;
    const authorization = authorizationFile && (await readFile(authorizationFile, 'utf8')).trim();
    // Validate the header value here, because the error that fetch would throw quotes the secret.
    if (/[^ -~]/.test(authorization))
      throw new Error('audit.authorizationFile must have one line of ASCII');
    const limit = new Cancellation()
      .follow(signal)
      .after(this.#env.timers, timeoutMs, () => 'the collector did not respond');
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/x-ndjson', ...(authorization && { authorization }) },
      body,
      redirect: 'error',
      signal: limit.signal,
    }).finally(() => limit.end());
    await response.body?.cancel();
    if (!response.ok) throw new Error(`the collector responded with status ${response.status}`);
  }
}
