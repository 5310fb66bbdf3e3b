import { Serial, type Value } from '@themisdb/base';
import type { QueryRun } from '@themisdb/query';
import { runningQuery } from './query-result.ts';
import type { RunningQuery } from './types.ts';

/** A query whose remaining rows can be computed ahead of its reader. */
export interface BufferedRun {
  readonly run: RunningQuery;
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
  return {
    run: runningQuery(() => inner, { next, kill: () => inner.kill(), close: () => inner.close() }),
    materialize() {
      materialized ??= serial.run(async () => {
        for (let batch; (batch = await inner.next()) !== undefined;) buffer.push(batch);
      });
      return materialized.catch(() => undefined);
    },
  };
}
