import { Serial, type Value } from '@themisdb/base';
import type { QueryRun } from '@themisdb/query';

/** A query whose remaining rows can be computed ahead of its reader. */
export interface BufferedRun {
  readonly run: QueryRun;
  /** Never rejects: the reader gets an error after the rows that precede it. */
  materialize(): Promise<void>;
}

export function bufferedRun(inner: QueryRun): BufferedRun {
  const buffer: Value[][] = [];
  const serial = new Serial();
  let materialized: Promise<void> | undefined;
  const next = async (): Promise<Value[] | undefined> => {
    if (materialized === undefined) return await serial.run(async () => inner.next());
    await materialized.catch((error: unknown) => {
      if (buffer.length === 0) throw error;
    });
    return buffer.shift();
  };
  const reader: Pick<QueryRun, 'next' | 'batches' | 'all' | 'kill' | 'close'> = {
    next,
    async *batches() {
      for (let batch; (batch = await next()) !== undefined;) yield batch;
    },
    async all() {
      const batches = [];
      for await (const batch of reader.batches()) batches.push(batch);
      return batches.flat();
    },
    kill: () => inner.kill(),
    close: () => inner.close(),
  };
  return {
    run: new Proxy(inner, {
      get: (_, name): unknown => Reflect.get(name in reader ? reader : inner, name),
    }),
    materialize() {
      materialized ??= serial.run(async () => {
        for (let batch; (batch = await inner.next()) !== undefined;) buffer.push(batch);
      });
      return materialized.catch(() => undefined);
    },
  };
}
