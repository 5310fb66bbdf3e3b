import { setImmediate } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { Serial, type Awaitable } from '@themisdb/base';
import { callerNameOf, KeyedLock, loginOf, unrestricted, type Principal } from '@themisdb/database';
import { sqlError, type ParsedStatement, type SqlErrorFacts, type SqlParser } from '@themisdb/sql';
import { loadPrecompiledParser, precompileParser } from './sql-parser-code.ts';

/** Longer texts would block the event loop for more than a few milliseconds. */
const inlineLengthMax = 16_384;
/** After a longer text the thread is ended, because the memory of WebAssembly never shrinks. */
const reusedLengthMax = 2 ** 18;
/** The length of the JSON that is decoded without a pause. */
const sliceLength = 2 ** 19;

/** The response of the worker thread. The statements are JSON, which is faster to receive than a cloned tree. */
export type ParserReply =
  | { readonly statements: readonly string[] }
  | ({ readonly sqlstate: string; readonly message: string } & SqlErrorFacts);

/** Parses SQL: short texts at once, and long ones in a worker thread. */
export class ThreadedSqlParser {
  #parser: SqlParser | undefined;
  #worker: Worker | undefined;
  #waiting = 0;
  readonly #queue = new Serial();
  /** Each sender has one text in the queue, so that senders take turns. */
  readonly #senders = new KeyedLock();
  readonly #bytesMax: number;

  /** @param bytesMax The memory that parsing one text may take. */
  constructor(bytesMax: number = Infinity) {
    this.#bytesMax = bytesMax;
  }

  parse(text: string, sender: Principal = unrestricted): Awaitable<readonly ParsedStatement[]> {
    // The worker thread shares the compiled code.
    precompileParser();
    if (text.length > inlineLengthMax) return this.#parseLong(text, callerNameOf(loginOf(sender)));
    if (this.#parser === undefined)
      return loadPrecompiledParser().then((parser) => (this.#parser = parser).parse(text));
    return this.#parser.parse(text);
  }

  async #parseLong(text: string, sender: string): Promise<readonly ParsedStatement[]> {
    this.#waiting++;
    const release = await this.#senders.acquire(sender, { wait: (turn) => turn });
    try {
      const reply = await this.#queue.run(() => this.#ask(text));
      if ('statements' in reply) return await decoded(reply.statements);
      throw sqlError(reply.sqlstate, reply.message, reply);
    } finally {
      release();
      if (--this.#waiting === 0 && text.length > reusedLengthMax) this.close();
    }
  }

  #ask(text: string): Promise<ParserReply> {
    const worker = (this.#worker ??= startWorker(this.#bytesMax).on('error', () => undefined));
    return new Promise((resolve) => {
      const finish = (reply: ParserReply): void => {
        worker.off('message', finish).off('exit', fail).unref();
        resolve(reply);
      };
      const fail = (): void => {
        if (this.#worker === worker) this.#worker = undefined;
        finish({ sqlstate: '53200', message: 'the parser has run out of memory' });
      };
      worker.on('message', finish).on('exit', fail).ref();
      worker.postMessage(text);
    });
  }

  close(): void {
    void this.#worker?.terminate();
    this.#worker = undefined;
  }
}

/** Yields to the event loop between the statements of a long script. */
async function decoded(texts: readonly string[]): Promise<ParsedStatement[]> {
  const statements: ParsedStatement[] = [];
  let length = 0;
  for (const text of texts) {
    statements.push({ ...(JSON.parse(text) as ParsedStatement), treeBytes: text.length });
    if ((length += text.length) < sliceLength) continue;
    length = 0;
    await setImmediate();
  }
  return statements;
}

/** A worker cannot load TypeScript, so the sources use the compiled file too, and pass on no flags. */
function startWorker(bytesMax: number): Worker {
  return new Worker(new URL('../../dist/env/sql-parser-worker.js', import.meta.url), {
    execArgv: [],
    workerData: bytesMax,
  });
}
