import { accountKinds } from '@themisdb/protocol';
import type { Value, Account } from '@themisdb/base';
import { mustBeAllowed, type Session } from '@themisdb/database';
import { sqlError } from '@themisdb/sql';
import type { Timestamp } from '@themisdb/storage';
import {
  mustBeChannel,
  type Message,
  type Notification,
  type Notifications,
  type Subscriber,
} from './notifications.ts';

export interface ListenerOwner {
  /** Called when `take` has something to return. */
  notified?(): void;
  /** Called when the listener has lost notifications. */
  terminate(error: Error): void;
}

/** The session that sends a notification. */
interface Sender {
  readonly backendPid: number;
  readonly calls: { readonly tenant: Value | undefined };
  setting(name: string): string | undefined;
}

/** For each channel, the timestamp after which its notifications are wanted. */
type Channels = ReadonlyMap<string, Timestamp>;

const none: Channels = new Map();
const channelsMax = 4096;
const queuedBytesMax = 32 * 1024 * 1024;
const takenMax = 256;

const bytesOf = ({ payload }: Notification): number => 200 + payload.length;

/** The channels of one client, and the notifications that it has yet to receive. Changes of the channels are transactional. */
export class Listener implements Subscriber {
  readonly #hub: Notifications;
  readonly #session: Session;
  readonly #owner: ListenerOwner | undefined;
  #channels = none;
  #committed = none;
  #queue: (readonly [Notification, Timestamp])[] = [];
  #queuedBytes = 0;
  /** The largest transaction since the queue was empty. It arrives at once, so it does not show that the client is behind. */
  #largestBytes = 0;
  /** Defined while the listener is subscribed. */
  #memory: Account | undefined;
  #hasSent = false;

  constructor(hub: Notifications, session: Session, owner: ListenerOwner | undefined) {
    this.#hub = hub;
    this.#session = session;
    this.#owner = owner;
  }

  get channels(): Iterable<string> {
    return this.#committed.keys();
  }

  /** The share of its queue that is in use. */
  get usage(): number {
    return Math.min(1, this.#queuedBytes / this.#bytesMax);
  }

  get #bytesMax(): number {
    return Math.min(queuedBytesMax, this.#session.database.queries.memory.max / 16);
  }

  get hasQueued(): boolean {
    return this.#queue.length > 0;
  }

  async listen(channel: string): Promise<void> {
    const { caller, namespace, privileges } = this.#session;
    mustBeChannel(channel);
    if (this.#owner === undefined)
      throw sqlError('0A000', 'LISTEN needs a connection', { hint: 'Use GET /notifications.' });
    mustBeAllowed(caller, 'entity:read', privileges.isAllowedUngranted);
    if (this.#channels.has(channel)) return;
    if (this.#channels.size >= channelsMax)
      throw sqlError('54000', `a session can listen on ${channelsMax} channels`);
    this.#memory ??= this.#session.openAccount(accountKinds.session);
    const channels = new Map(this.#channels).set(channel, 0n);
    this.#channels = channels;
    channels.set(
      channel,
      this.#committed.get(channel) ?? (await caller.wait(this.#hub.listen(namespace, this))),
    );
  }

  /** Default: all channels. */
  unlisten(channel?: string): void {
    this.#channels =
      channel === undefined
        ? none
        : new Map([...this.#channels].filter(([each]) => each !== channel));
  }

  send(
    sender: Sender,
    transaction: Parameters<Notifications['send']>[1],
    message: Message,
  ): Promise<void> {
    this.#hasSent = true;
    const tenant = sender.calls.tenant ?? sender.setting('themis.shard_key');
    return this.#hub.send(
      this.#session,
      transaction,
      { ...message, pid: sender.backendPid },
      typeof tenant === 'object' ? '' : String(tenant ?? ''),
    );
  }

  /** For a savepoint. */
  mark(): Channels {
    return this.#channels;
  }

  rollBackTo(marked: Channels): void {
    this.#channels = marked;
  }

  endTransaction(isCommitted: boolean): void {
    this.#channels = this.#committed = isCommitted ? this.#channels : this.#committed;
    if (this.#committed.size === 0) this.close();
  }

  /** As in PostgreSQL, a client receives its own notifications together with the outcome of its commit. */
  awaitOwn(): Promise<void> | undefined {
    if (!this.#hasSent) return undefined;
    this.#hasSent = false;
    return this.#committed.size === 0 ? undefined : this.#hub.catchUp(this.#session.namespace);
  }

  receive(notifications: readonly Notification[], committed: Timestamp): void {
    const wanted = notifications.filter(
      ({ channel }) => this.#channels.has(channel) || this.#committed.has(channel),
    );
    const bytes = wanted.reduce((sum, each) => sum + bytesOf(each), 0);
    this.#largestBytes = Math.max(bytes, this.hasQueued ? this.#largestBytes : 0);
    this.#queuedBytes += bytes;
    const isBehind = this.#queuedBytes - this.#largestBytes > this.#bytesMax;
    if (isBehind || (bytes > 0 && !this.#memory!.tryCharge(bytes)))
      return this.fail(
        sqlError('54000', 'too many notifications in the NOTIFY queue', {
          hint: 'A listener must read its notifications, and must not stay in a transaction.',
        }),
      );
    for (const each of wanted) this.#queue.push([each, committed]);
    if (this.hasQueued) this.#owner!.notified?.();
  }

  /** Returns the next notifications. Call it only between transactions. */
  take(): Notification[] {
    const taken = this.#queue.splice(0, takenMax);
    const bytes = taken.reduce((sum, [each]) => sum + bytesOf(each), 0);
    this.#queuedBytes -= bytes;
    this.#memory?.add(-bytes);
    return taken
      .filter(([{ channel }, committed]) => committed > (this.#committed.get(channel) ?? committed))
      .map(([each]) => each);
  }

  fail(error: Error): void {
    this.close();
    this.#owner!.terminate(error);
  }

  close(): void {
    if (this.#memory === undefined) return;
    this.#hub.remove(this.#session.namespace, this);
    this.#memory.close();
    this.#memory = undefined;
    this.#channels = this.#committed = none;
    this.#queue = [];
    this.#queuedBytes = 0;
  }
}
