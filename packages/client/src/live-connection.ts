import { hasCode, isThemisError } from '@themisdb/base';
import {
  errorFromProblem,
  sqlParameters,
  themisError,
  type LivePart,
  type LiveRequest,
  type Problem,
} from '@themisdb/protocol';
import { bodyText } from './body-text.ts';
import type { Caller } from './caller.ts';
import { parseJson } from './json.ts';
import { Subscription, type LiveOptions, type LiveQuery } from './live-query.ts';
import { pollPauseMs } from './transport/browser.ts';

type Event =
  | { readonly stream: string }
  | { readonly id: string; readonly token: string; readonly parts: LivePart<unknown>[] }
  | { readonly id?: string; readonly problem: Problem };

/** One attempt to keep a stream open. */
interface Stream {
  readonly stop: AbortController;
  /** The subscriptions that were added or removed, and of which the server does not know yet. */
  readonly unsent: Set<string>;
  id?: string;
  isSending?: boolean;
  /** Set if the browser has no connection to spare. The stream then ends once these subscriptions have their results. */
  awaited?: Set<string>;
}

/** The server sends a line at least every 10 seconds. */
const silenceMsMax = 30_000;
/** The renewal of a token counts as a lost connection only if it takes longer. */
const renewalMsMax = 5000;
const perRequestMax = 500;
const polled = Symbol('the stream has delivered all results');

/** All subscriptions of a client to one namespace. They share a stream, which is open while there are any. */
export class LiveConnection {
  readonly #caller: Caller;
  readonly #namespace: string;
  readonly #subscriptions = new Map<string, Subscription>();
  #stream: Stream | undefined;
  #lastId = 0;
  #failures = 0;
  #renewalTimer: ReturnType<typeof setTimeout> | undefined;
  #endPause: (() => void) | undefined;

  constructor(caller: Caller, namespace: string) {
    this.#caller = caller;
    this.#namespace = namespace;
    const ended = caller.authorization?.ended;
    ended?.addEventListener('abort', () => this.#interrupt(ended.reason, false));
  }

  subscribe<Row>(
    query: string,
    params: unknown,
    options: LiveOptions,
    notation: LiveRequest['notation'] = options.notation,
  ): LiveQuery<Row> {
    const { language, signal, refreshMs } = options;
    // An invalid request must not reach the stream, where it would fail the other subscriptions too.
    if (typeof query !== 'string' || ![undefined, 'aql', 'sql'].includes(language))
      throw themisError('INVALID_FIELD', {
        message: 'live() needs the text of a query, whose language is "aql" or "sql"',
      });
    const id = String(++this.#lastId);
    const values = Array.isArray(params) ? sqlParameters(params) : { params };
    const request = parseJson(
      bodyText({ id, query, ...values, language, notation, refresh_ms: refreshMs }),
    ) as LiveRequest;
    const subscription = new Subscription<Row>(request, options, () => {
      this.#subscriptions.delete(id);
      if (this.#subscriptions.size > 0) return this.#announce(id);
      this.#stream?.stop.abort(broken('was closed'));
      this.#endPause?.();
    });
    this.#subscriptions.set(id, subscription);
    if (signal?.aborted === true) subscription.close();
    else if (this.#stream === undefined) void this.#run();
    else this.#announce(id);
    return subscription;
  }

  close(): void {
    for (const subscription of this.#subscriptions.values()) subscription.close();
  }

  async #run(): Promise<void> {
    while (this.#subscriptions.size > 0) {
      const stream: Stream = {
        stop: new AbortController(),
        unsent: new Set(this.#subscriptions.keys()),
      };
      this.#stream = stream;
      const error = await this.#read(stream).catch((thrown: unknown) => thrown);
      stream.stop.abort(error);
      const cause: unknown = stream.stop.signal.reason;
      clearTimeout(this.#renewalTimer);
      if (cause === polled) {
        await this.#pause(pollPauseMs());
        continue;
      }
      // The next attempt renews an expired credential, or fails before its stream opens.
      const hasExpired = stream.id !== undefined && hasCode(cause, 'UNAUTHENTICATED');
      if (hasExpired && this.#failures === 0) {
        this.#failures++;
        this.#renewalTimer = setTimeout(() => this.#interrupt(cause, true), renewalMsMax);
        continue;
      }
      const isTransient =
        hasExpired ||
        (isThemisError(cause) && cause.retryable) ||
        (stream.id !== undefined && hasCode(cause, 'CURSOR_NOT_FOUND', 'CURSOR_LOST'));
      this.#interrupt(cause, isTransient);
      await this.#pause(Math.random() * Math.min(2000, 50 * 2 ** this.#failures++));
    }
    this.#stream = undefined;
    this.#failures = 0;
    clearTimeout(this.#renewalTimer);
  }

  /** A new subscription ends the pause. */
  async #pause(ms: number): Promise<void> {
    if (this.#subscriptions.size === 0) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    await new Promise<void>((resolve) => (timer = setTimeout((this.#endPause = resolve), ms)));
    clearTimeout(timer);
  }

  #interrupt(cause: unknown, isTransient: boolean): void {
    for (const subscription of this.#subscriptions.values())
      subscription.interrupt(cause, isTransient);
  }

  async #read(stream: Stream): Promise<never> {
    const chunks = this.#caller.stream({
      method: 'POST',
      path: '/live',
      namespace: this.#namespace,
      json: {},
      isRepeatable: true,
      isEndless: true,
      shorten: () => {
        stream.awaited = new Set(this.#subscriptions.keys());
        return '/live';
      },
      signal: stream.stop.signal,
    });
    const decoder = new TextDecoder();
    const giveUp = (): void => stream.stop.abort(broken('is silent'));
    let timer = setTimeout(giveUp, silenceMsMax);
    let rest = '';
    try {
      for await (const chunk of chunks) {
        const lines = decoder.decode(chunk, { stream: true }).split('\n');
        lines[0] = rest + lines[0]!;
        rest = lines.pop()!;
        for (const line of lines) {
          if (!line.startsWith('data: ')) continue;
          const event = parseJson(line.slice(6), this.#caller.largeIntegers) as Event;
          this.#handle(stream, event);
        }
        clearTimeout(timer);
        timer = setTimeout(giveUp, silenceMsMax);
        if (stream.awaited?.size === 0) stream.stop.abort(polled);
      }
    } finally {
      clearTimeout(timer);
    }
    throw broken('has ended');
  }

  #handle(stream: Stream, event: Event): void {
    if ('stream' in event) {
      stream.id = event.stream;
      void this.#send(stream);
    } else if ('parts' in event) {
      this.#failures = 0;
      clearTimeout(this.#renewalTimer);
      // Only the first result of a stream is whole, and so can repeat the previous one.
      const isPolled = stream.awaited?.delete(event.id);
      this.#subscriptions.get(event.id)?.update(event.parts, event.token, isPolled);
    } else {
      const error = errorFromProblem(event.problem, event.problem.status);
      if (event.id === undefined) throw error;
      // Another node may still reach the data.
      const isTransient = error.retryable && error.kind !== 'exhausted';
      if (this.#subscriptions.get(event.id)?.interrupt(error, isTransient) === true) throw error;
    }
  }

  #announce(id: string): void {
    const stream = this.#stream!;
    stream.unsent.add(id);
    if (this.#subscriptions.has(id)) {
      stream.awaited?.add(id);
      this.#endPause?.();
    } else stream.awaited?.delete(id);
    void this.#send(stream);
  }

  async #send(stream: Stream): Promise<void> {
    if (stream.id === undefined || stream.isSending === true) return;
    stream.isSending = true;
    // Changes of the same turn share a request.
    await Promise.resolve();
    while (stream.unsent.size > 0 && !stream.stop.signal.aborted) {
      const ids = [...stream.unsent].slice(0, perRequestMax);
      for (const id of ids) stream.unsent.delete(id);
      await this.#sendChanges(stream, ids);
    }
    stream.isSending = false;
  }

  async #sendChanges(stream: Stream, ids: readonly string[]): Promise<void> {
    try {
      await this.#caller.call({
        method: 'POST',
        path: `/live/${stream.id!}`,
        namespace: this.#namespace,
        json: {
          subscribe: ids.flatMap((id) => this.#subscriptions.get(id)?.request ?? []),
          unsubscribe: ids.filter((id) => !this.#subscriptions.has(id)),
        },
        isRepeatable: true,
        signal: stream.stop.signal,
      });
    } catch (error) {
      const isRefused =
        isThemisError(error) && [400, 403, 413].includes(error.details['status'] as number);
      if (!isRefused) stream.stop.abort(error);
      else if (ids.length === 1) this.#subscriptions.get(ids[0]!)?.interrupt(error, false);
      else for (const id of ids) await this.#sendChanges(stream, [id]);
    }
  }
}

function broken(how: string): Error {
  return themisError('CONNECTION_FAILED', {
    message: `the stream of live queries ${how}`,
    details: { sent: true },
  });
}
