// Sends requests evenly to some servers, and measures what one request costs each of them.
import pg from 'pg';
import { familyCpuSeconds, untilQuiet } from '../../../harness/cpu-time.ts';
import type { Context } from '../../../harness/workload.ts';
import { probe } from '../../cost/meters.ts';
import { lookup, type Request } from './requests.ts';

export interface Server {
  readonly url: string;
  readonly pid: number;
}

/** By the name of the request, and then in the order of the servers. */
export type Costs = ReadonlyMap<string, readonly number[]>;

/** The clients of a lookup are shared by all nodes. For other requests, each node has `--clients`, as a busy machine would. */
const lookupClients = 64;
const warmUpPasses = 2;

/** Begins a measurement, and returns the functions that tell whether it has lasted long enough, and that end it. */
type Begin = () => Promise<{ isDone(): boolean; end(): Promise<readonly number[]> }>;

export class Load {
  readonly #servers: readonly Server[];
  readonly #context: Context;
  readonly #targetsOf: (request: Request) => readonly Server[];
  readonly #sent = new Map<Request, number>();

  constructor(
    servers: readonly Server[],
    context: Context,
    targetsOf: (request: Request) => readonly Server[] = () => servers,
  ) {
    this.#servers = servers;
    this.#context = context;
    this.#targetsOf = targetsOf;
  }

  async warmUp(requests: readonly Request[], seconds: number): Promise<void> {
    // Each kind of request warms code that the others use, and invalidates some that was compiled for them.
    for (let pass = 0; pass < warmUpPasses; pass++)
      await this.time(requests, seconds / warmUpPasses);
  }

  /** Returns the CPU time in µs. */
  time(requests: readonly Request[], seconds: number): Promise<Costs> {
    return this.#runAll(requests, () => this.#beginTime(seconds));
  }

  /** Returns the calls of functions. The servers need `probeFlags`. Counting turns their optimizer off, so it comes last. */
  calls(requests: readonly Request[]): Promise<Costs> {
    return this.#runAll(requests, async () => {
      const { folder } = this.#context;
      const ends = await Promise.all(
        this.#servers.map((server) => probe('calls')([server], folder)),
      );
      const end = async (): Promise<number[]> =>
        (await Promise.all(ends.map((each) => each()))).map(({ calls }) => calls!);
      return { isDone: () => true, end };
    });
  }

  /**
   * Lasts until the busiest server has used so much CPU time, so that each is as warm as a lone one. It begins and ends
   * at rest, so that a compaction counts for the requests that caused it.
   */
  async #beginTime(seconds: number): ReturnType<Begin> {
    await this.#untilQuiet();
    const before = this.#servers.map(({ pid }) => familyCpuSeconds(pid));
    const used = (): number[] =>
      this.#servers.map(({ pid }, i) => familyCpuSeconds(pid) - before[i]!);
    return {
      isDone: () => Math.max(...used()) >= seconds,
      end: () => this.#untilQuiet().then(() => used().map((each) => 1e6 * each)),
    };
  }

  async #untilQuiet(): Promise<void> {
    await Promise.all(this.#servers.map(({ pid }) => untilQuiet(pid)));
  }

  async #runAll(requests: readonly Request[], begin: Begin): Promise<Costs> {
    const costs = new Map<string, readonly number[]>();
    for (const request of requests) costs.set(request.name, await this.#run(request, begin));
    return costs;
  }

  /** Sends equally many requests on each connection, although some nodes answer sooner. */
  async #run(request: Request, begin: Begin): Promise<readonly number[]> {
    const urls = this.#targetsOf(request).map(({ url }) => url);
    const connections = await connectTo(
      urls,
      request === lookup ? lookupClients : this.#context.clients * urls.length,
    );
    const send = async (count: number): Promise<number> => {
      const from = this.#sent.get(request) ?? 0;
      this.#sent.set(request, from + count);
      await Promise.all(
        connections.map(async (connection, client) => {
          for (let n = from; n < from + count; n++) await request.send(connection, client, n);
        }),
      );
      return count * connections.length;
    };
    try {
      // The first request of a connection prepares its statements.
      await send(1);
      const measurement = await begin();
      let count = 0;
      do count += await send(request.isWrite ? 3 : 25);
      while (!measurement.isDone());
      return (await measurement.end()).map((cost) => cost / count);
    } finally {
      await Promise.all(connections.map((each) => each.end()));
    }
  }
}

export function connectTo(urls: readonly string[], count: number): Promise<pg.Client[]> {
  return Promise.all(
    Array.from({ length: count }, async (_, n) => {
      const connection = new pg.Client(urls[n % urls.length]);
      await connection.connect();
      return connection;
    }),
  );
}
