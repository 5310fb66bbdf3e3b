import { type ThemisError, utf8Decode, utf8Encode } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import type { NativeWrite } from 'rocksdb-native';
import { expect, test } from 'vitest';
import type { NativeSession } from './binding.ts';
import { Writer } from './writer.ts';

/** Records the native batches and completes them on demand. */
class FakeSession {
  readonly batches: string[][] = [];
  readonly #results: ((error?: Error) => void)[] = [];

  readonly _columnFamily = {};

  write(): unknown {
    const batch = {
      _operations: [] as NativeWrite[],
      _resize: () => {},
      destroy: () => {},
      flush: () => {
        this.batches.push(batch._operations.map(nameOf));
        return new Promise<void>((resolve, reject) =>
          this.#results.push((error) => (error === undefined ? resolve() : reject(error))),
        );
      },
    };
    return batch;
  }

  async result(error?: Error): Promise<void> {
    this.#results.shift()!(error);
    await turn();
  }
}

function nameOf(write: NativeWrite): string {
  if ('start' in write) return `--${utf8Decode(write.start)}`;
  return (write.value === undefined ? '-' : '') + utf8Decode(write.key);
}

function turn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}

function setUp(): { session: FakeSession; writer: Writer; failures: ThemisError[] } {
  const session = new FakeSession();
  const failures: ThemisError[] = [];
  const writer = new Writer(session as unknown as NativeSession, {
    onWritten() {},
    onFailure: (each) => failures.push(each),
  });
  return { session, writer, failures };
}

function put(key: string): KvOperation {
  return { type: 'put', key: utf8Encode(key), value: new Uint8Array(0) };
}

test('one native batch is in flight at a time, in call order', async () => {
  const { session, writer } = setUp();
  const writes = [writer.write([put('a'), put('b')]), writer.write([put('c')])];
  await turn();
  expect(session.batches).toEqual([['a', 'b']]);
  await session.result();
  expect(session.batches).toEqual([['a', 'b'], ['c']]);
  await session.result();
  await Promise.all(writes);
  await writer.idle();
});

test('a refused write is reported, and the next one is tried', async () => {
  const { session, writer, failures } = setUp();
  const writes = Promise.allSettled([writer.write([put('a')])]);
  await turn();
  await session.result(new Error('No space left on device'));
  expect(await writes).toMatchObject([{ status: 'rejected', reason: { code: 'DISK_FULL' } }]);
  expect(failures).toHaveLength(1);
  const next = writer.write([put('c')]);
  await turn();
  await session.result();
  await next;
});
