// The commands of a replication connection (PostgreSQL's manual, §55.4).
import { Cancellation, TimeSlice } from '@themisdb/base';
import {
  decodeStatusUpdate,
  encodeLogical,
  formatLsn,
  parseLsn,
  type LogicalMessage,
  type Lsn,
} from '@themisdb/pgwire';
import { sqlError, sqlstateOf, unsupported } from '@themisdb/sql';
import { formatTimestamp } from '@themisdb/storage';
import type { Slot } from '../replication/records.ts';
import {
  changeSlot,
  createSlot,
  currentLsn,
  lsnAfter,
  mustBeSlotName,
  mustReplicate,
  versionBefore,
  isSlotInvalidated,
  mustContinue,
} from '../replication/slots.ts';
import type { SqlSession } from '../session/session.ts';
import { databaseOid } from '../system-catalog/names/oids.ts';
import { mustBePlugin } from '../system-catalog/publications.ts';
import { Decoder, type StreamOptions } from './decoder.ts';

/** The COPY BOTH subprotocol of a connection. */
export interface ReplicationChannel {
  /** Starts it, and yields the client's messages until it ends the copy or the signal aborts. */
  open(signal: AbortSignal): AsyncIterable<Uint8Array>;
  /** Returns a promise if the client has to catch up first. */
  send(message: Uint8Array, flushes: boolean): Promise<void> | undefined;
}

export interface CommandResult {
  readonly tag: string;
  readonly row?: Readonly<Record<string, string | null>>;
}

const tickMs = 1000;
/** A slot whose node has failed is free again after this time. */
const leaseMs = 10_000;
/** Under load, this much time gathers transactions for one read of the feed. */
const gatherMs = 20;
const commands =
  /^\s*(IDENTIFY_SYSTEM|(CREATE|DROP|READ|ALTER)_REPLICATION_SLOT|START_REPLICATION|BASE_BACKUP|TIMELINE_HISTORY)\b/i;

/** Splits at spaces and punctuation. Words that are not quoted become lower case. */
function wordsOf(text: string): string[] {
  return (text.slice(0, 10_000).match(/"(?:[^"]|"")*"|'(?:[^']|'')*'|[^\s(),;'"]+/g) ?? []).map(
    (word) =>
      /^["']/.test(word)
        ? word.slice(1, -1).replaceAll(word[0]!.repeat(2), word[0]!)
        : word.toLowerCase(),
  );
}

export class WalSender {
  readonly #sql: SqlSession;
  readonly #channel: ReplicationChannel;
  /** They end with the connection. */
  readonly #temporary = new Map<string, Slot>();

  constructor(sql: SqlSession, channel: ReplicationChannel) {
    this.#sql = sql;
    this.#channel = channel;
  }

  /** Returns undefined if the text is SQL. */
  tryRun(text: string): Promise<CommandResult> | undefined {
    if (!commands.test(text)) return undefined;
    const [command, ...words] = wordsOf(text);
    mustReplicate(this.#sql.access);
    this.#sql.activity.begin(text);
    return Promise.resolve(
      this.#sql.work(async () => {
        const row = await this.#run(command!, words);
        return { tag: command!.toUpperCase(), ...(row && { row }) };
      }),
    );
  }

  async #run(command: string, words: readonly string[]): Promise<CommandResult['row'] | void> {
    const { access, databaseName } = this.#sql;
    if (command === 'identify_system')
      return {
        systemid: String(databaseOid(access.database.store.catalog(), access.namespace)),
        timeline: '1',
        xlogpos: formatLsn(await currentLsn(access.database)),
        dbname: databaseName,
      };
    if (command === 'drop_replication_slot')
      return await this.#drop(words[0] ?? '', words[1] === 'wait');
    if (command === 'create_replication_slot' && words.includes('logical', 1))
      return await this.#create(words[0]!, words.slice(1));
    if (command === 'start_replication' && words[2] === 'logical')
      return await this.#start(words[1]!, parseLsn(words[3] ?? ''), words.slice(4));
    throw unsupported(
      `this form of ${command.toUpperCase()}`,
      'Only logical replication is available.',
    );
  }

  async #create(name: string, words: readonly string[]): Promise<CommandResult['row']> {
    const { access, block } = this.#sql;
    mustBePlugin(words[words.indexOf('logical') + 1]);
    const uses = words.includes('use') || words.includes('use_snapshot');
    if (uses && (!block.isExplicit || block.hasBegun || block.isReadCommitted))
      throw sqlError(
        '25001',
        'a slot with USE_SNAPSHOT must be the first command of a transaction at REPEATABLE READ',
      );
    this.#sql.arrive(false);
    const lsn = await currentLsn(access.database);
    if (uses) await block.importSnapshot({ asOf: versionBefore(lsn) });
    if (!words.includes('temporary')) await createSlot(access, name, lsn);
    else {
      this.#sql.memory.charge(500, 'replication slots');
      this.#temporary.set(mustBeSlotName(name), {
        name,
        namespace: access.namespace,
        confirmedLsn: formatLsn(lsn),
      });
    }
    const exports = !uses && !words.includes('nothing') && !words.includes('noexport_snapshot');
    return {
      slot_name: name,
      consistent_point: formatLsn(lsn),
      snapshot_name: exports ? formatTimestamp(versionBefore(lsn)) : null,
      output_plugin: 'pgoutput',
    };
  }

  async #drop(name: string, waits: boolean): Promise<void> {
    const { caller, database } = this.#sql.access;
    for (; !this.#temporary.delete(name); await database.env.timers.sleep(100, caller.signal))
      try {
        return void (await this.#change(name, () => undefined));
      } catch (error) {
        if (!waits || sqlstateOf(error) !== '55006') throw error;
      }
  }

  async #change(name: string, change: (slot: Slot) => Slot | undefined): Promise<Slot | undefined> {
    const own = this.#temporary.get(name);
    return own === undefined
      ? await changeSlot(this.#sql.access, name, this.#sql.backendPid, change)
      : this.#temporary.set(name, change(own)!).get(name);
  }

  async #start(name: string, requested: Lsn, options: readonly string[]): Promise<void> {
    const { access, backendPid: pid } = this.#sql;
    const option = (key: string): string =>
      options.includes(key) ? (options[options.indexOf(key) + 1] ?? '') : '';
    const publications = wordsOf(option('publication_names'));
    if (publications.length === 0) throw sqlError('22023', 'publication_names parameter missing');
    if (requested > (await currentLsn(access.database)))
      throw sqlError(
        '22023',
        `requested starting point ${formatLsn(requested)} is ahead of this server`,
      );
    const save = (
      confirmed: Lsn,
      isHeld: boolean,
      state?: Partial<Slot>,
    ): Promise<Slot | undefined> =>
      this.#change(name, (slot) => {
        if (slot.namespace !== access.namespace)
          throw sqlError('55000', `replication slot "${name}" was not created in this database`);
        return {
          ...slot,
          ...state,
          confirmedLsn: formatLsn(later(confirmed, parseLsn(slot.confirmedLsn))),
          holder: isHeld
            ? { pid, untilMs: access.database.env.clock.nowMs() + leaseMs }
            : undefined,
        };
      });
    const slot = (await save(0n, true))!;
    const stream = new Stream(
      this.#sql,
      this.#channel,
      {
        publications,
        wantsMessages: options.includes('messages') && !/^(f|off|0|n)/i.test(option('messages')),
      },
      later(requested, parseLsn(slot.confirmedLsn)),
    );
    let isLost = slot.isLost;
    const saveProgress = (isHeld: boolean): Promise<unknown> =>
      save(stream.confirmed, isHeld, { isLost, sentToken: stream.sentToken ?? slot.sentToken });
    try {
      await mustContinue(access.database, slot, requested);
      await stream.run(() => saveProgress(true));
    } catch (error) {
      if (isSlotInvalidated(error)) isLost = true;
      throw error;
    } finally {
      // Otherwise the lease runs out, and some transactions are sent again.
      await saveProgress(false).catch(() => undefined);
    }
  }
}

const later = (a: Lsn, b: Lsn): Lsn => (a > b ? a : b);

/** One START_REPLICATION. It sends, listens and keeps its slot at the same time. */
class Stream {
  confirmed: Lsn = 0n;
  sentToken: string | undefined;
  readonly #sql: SqlSession;
  readonly #channel: ReplicationChannel;
  readonly #decoder: Decoder;
  readonly #end: Cancellation;
  #silentTicks = 0;

  constructor(sql: SqlSession, channel: ReplicationChannel, options: StreamOptions, start: Lsn) {
    this.#sql = sql;
    this.#channel = channel;
    this.#end = new Cancellation();
    this.#decoder = new Decoder(sql, options, versionBefore(start), (message, lsn) =>
      this.#send(message, lsn),
    );
  }

  async run(renew: () => Promise<unknown>): Promise<void> {
    this.#end.follow(this.#sql.access.caller.signal);
    const tasks = [this.#listen(), this.#decode(), this.#tick(renew)];
    try {
      await Promise.race(tasks);
    } finally {
      this.#end.abort(sqlError('57014', 'the stream has ended'));
      this.#end.end();
      await Promise.allSettled(tasks);
    }
  }

  #send(message: LogicalMessage, lsn: Lsn): Promise<void> | undefined {
    this.#end.signal.throwIfAborted();
    return this.#channel.send(
      encodeLogical(message, lsn, this.#sql.access.database.env.clock.nowMs()),
      message.type === 'keepalive',
    );
  }

  #keepAlive(wantsReply: boolean): Promise<void> | undefined {
    const lsn = lsnAfter(this.#decoder.version);
    return this.#send({ type: 'keepalive', lsn, wantsReply }, lsn);
  }

  async #listen(): Promise<void> {
    for await (const body of this.#channel.open(this.#end.signal)) {
      const status = decodeStatusUpdate(body);
      this.#silentTicks = 0;
      if (status === undefined) continue;
      if (status.flushedLsn <= lsnAfter(this.#decoder.version))
        this.confirmed = later(this.confirmed, status.flushedLsn);
      if (status.wantsReply) await this.#keepAlive(false);
    }
  }

  async #decode(): Promise<never> {
    const { store, env } = this.#sql.access.database;
    const { signal } = this.#end;
    const slice = TimeSlice.forCaller(env, this.#sql.access);
    for (;;) {
      const hasMore = await this.#decoder.advance();
      this.sentToken = this.#decoder.token;
      await this.#keepAlive(false);
      if (hasMore) await slice.pause();
      else {
        await env.timers.sleep(gatherMs, signal);
        await store.waitForChange(formatTimestamp(this.#decoder.version), signal);
        slice.reset();
      }
    }
  }

  async #tick(renew: () => Promise<unknown>): Promise<never> {
    const ticksMax = 60;
    for (;;) {
      await this.#sql.access.database.env.timers.sleep(tickMs, this.#end.signal);
      mustReplicate(this.#sql.access);
      if (++this.#silentTicks > ticksMax)
        throw sqlError('08006', 'terminating walsender process due to replication timeout');
      this.#sql.boundary.adopt(this.#keepAlive(this.#silentTicks > ticksMax / 2));
      await renew();
    }
  }
}
