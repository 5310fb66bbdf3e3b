// A source cluster with each kind of copy: a standby, a subscriber and a chain of backups.
import { hasCode } from '@themisdb/base';
import type { ThemisClient } from '@themisdb/client';
import type { FollowerBody, ReplicationBody } from '@themisdb/protocol';
import type { NodeOptions } from '@themisdb/server/node';
import { sqlError } from '@themisdb/sql';
import type { ServerCluster } from '../servers/server-cluster.ts';
import { SqlConnection, SqlFailure } from '../sql/connection.ts';
import { urlOf, type SimServer } from '../world/sim-server.ts';

type Connect = NonNullable<NodeOptions['connectToPublisher']>;

const catchUpMsMax = 120_000;

export class Copies {
  sources: readonly SimServer[];
  readonly standby: SimServer;
  readonly subscriber: SimServer;
  /** The parts of the newest chain. */
  backups: string[] = [];
  fullBackups = 0;
  readonly #cluster: ServerCluster;

  /** The source cluster must have been started. */
  constructor(cluster: ServerCluster) {
    this.#cluster = cluster;
    this.sources = [...cluster.servers];
    this.standby = cluster.addServer({ 'cluster.id': 'standby' });
    this.subscriber = cluster.addServer({ 'cluster.id': 'subscriber' });
    this.subscriber.stop('kill');
    this.subscriber.connectToPublisher = (_, signal) => this.#connect(signal);
    this.subscriber.start();
  }

  /** Creates the schema on both sides, and begins all copies. The global `fetch` must be that of this object. */
  async start(schema: string): Promise<void> {
    await this.untilReady();
    await this.sql(this.sources[0]!, `${schema}; CREATE PUBLICATION p FOR ALL TABLES`);
    await this.sql(this.subscriber, schema);
    await this.sql(this.subscriber, "CREATE SUBSCRIPTION s CONNECTION 'host=source' PUBLICATION p");
    await this.follow();
    await this.backUp();
  }

  async follow(): Promise<void> {
    const json = { of: this.sources.map(({ id }) => urlOf(id)), discard_data: true };
    await this.client(this.standby).request('POST', '/api/admin/standby', { json });
  }

  client({ id }: SimServer): ThemisClient {
    return this.#cluster.client({ urls: [urlOf(id)] });
  }

  async untilReady(): Promise<void> {
    for (const server of this.#cluster.servers)
      while (!(await this.#cluster.isReady(server))) await this.#cluster.sleep(100);
  }

  /** Runs statements on a new connection, and returns the rows in sorted order. @throws SqlFailure */
  async sql(server: SimServer, text: string, copyData?: string): Promise<string> {
    const connection = new SqlConnection(this.#cluster, server, 'copies');
    try {
      await connection.logIn();
      const { rows } = await connection.query(text, copyData);
      return rows
        .map((row) => row.join('|'))
        .sort()
        .join(', ');
    } finally {
      connection.close();
    }
  }

  /** Continues the chain, or begins a new one if the source refuses that. Returns false if the source is unavailable. */
  async backUp(among: readonly SimServer[] = this.sources): Promise<boolean> {
    const last = this.backups.at(-1)?.split('\n', 1)[0];
    const query =
      last === undefined
        ? ''
        : `?after=${(JSON.parse(last) as { $backup: { to: string } }).$backup.to}`;
    try {
      const response = await this.#cluster.prng
        .pick(among)
        .serve({ method: 'GET', path: `/api/admin/backup${query}`, headers: {} });
      if ([400, 410].includes(response.status) && last !== undefined) {
        this.backups = [];
        return await this.backUp(among);
      }
      if (response.status !== 200) return false;
      if (this.backups.push(await response.text()) === 1) this.fullBackups++;
      return true;
    } catch (error) {
      if (hasCode(error, 'CONNECTION_FAILED')) return false;
      throw error;
    }
  }

  async statusOf(server: SimServer): Promise<FollowerBody> {
    return (await this.client(server).request<ReplicationBody>('GET', '/api/admin/replication'))
      .followers[0]!;
  }

  /** Waits until a query has the same result on the source and on a copy, and returns it. */
  async untilEqual(copy: SimServer, query: string): Promise<string> {
    const cluster = this.#cluster;
    for (const endMs = cluster.nowMs + catchUpMsMax; ; await cluster.sleep(1000)) {
      const wanted = await this.sql(this.sources[0]!, query);
      const found = await this.sql(copy, query).catch(String);
      if (found === wanted) return found;
      if (cluster.nowMs > endMs)
        throw new Error(
          `${JSON.stringify(await this.statusOf(copy))} has ${found} instead of ${wanted}`,
        );
    }
  }

  /** Carries the requests of the standby. A process that has been killed gets no response. */
  readonly fetch = async (
    { origin, pathname: path }: URL,
    { method, headers, body }: { method: string; headers: Record<string, string>; body: string },
  ): Promise<Response> => {
    const { life } = this.standby;
    try {
      await this.#cluster.sleep(5);
      const response = await this.#cluster.servers
        .find(({ id }) => urlOf(id) === origin)!
        .serve({ method, path, headers, body });
      return new Response(await response.text(), { status: response.status });
    } finally {
      if (life !== this.standby.life) await new Promise(() => {});
    }
  };

  async #connect(signal: AbortSignal): ReturnType<Connect> {
    const { subscriber } = this;
    const { life } = subscriber;
    const connection = new SqlConnection(
      this.#cluster,
      this.#cluster.prng.pick(this.sources),
      'subscription',
    );
    const close = (): void => connection.close();
    const delivered = async <Result>(event: Promise<Result>): Promise<Result> => {
      try {
        return await event;
      } catch (error) {
        throw error instanceof SqlFailure ? sqlError(error.sqlstate, error.message) : error;
      } finally {
        if (life !== subscriber.life) await new Promise(close);
      }
    };
    signal.addEventListener('abort', close);
    await delivered(connection.logIn({ replication: 'database' }));
    let isStreaming = false;
    return {
      close,
      query: async (text) => (await delivered(connection.query(text))).rows,
      send: (bytes) => void (isStreaming && connection.sendCopyData(bytes)),
      async *stream(text) {
        const messages: Uint8Array[] = [];
        let wake: ((isEnd: false) => void) | undefined;
        connection.onCopyData = (bytes) => {
          isStreaming = true;
          messages.push(bytes);
          wake?.(false);
        };
        const ending = connection.query(text).then(() => true);
        for (let isEnd = false; !isEnd;) {
          if (messages.length === 0)
            isEnd = await delivered(
              Promise.race([ending, new Promise<false>((resolve) => (wake = resolve))]),
            );
          let end = 0;
          const ends = messages.map(({ length }) => (end += length));
          if (end > 0) yield { bytes: Buffer.concat(messages.splice(0)), ends };
        }
      },
    };
  }
}
