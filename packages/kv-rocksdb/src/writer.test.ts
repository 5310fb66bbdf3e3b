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

test('one native batch is in flight at a time, and queued writes form the next', async () => {
  const { session, writer } = setUp();
  const writes = [writer.write([put('a'), put('b')]), writer.write([put('c')])];
  await turn();
  expect(session.batches).toEqual([['a', 'b', 'c']]);
  writes.push(writer.write([put('d')]), writer.write([put('e')]));
  await turn();
  expect(session.batches).toHaveLength(1);
  await session.result();
  expect(session.batches).toEqual([
    ['a', 'b', 'c'],
    ['d', 'e'],
  ]);
  await session.result();
  await Promise.all(writes);
  await writer.idle();
});

test('a group stops growing at some thousand operations, but takes one batch of any size', async () => {
  const { session, writer } = setUp();
  const large = Array.from({ length: 5_000 }, (_, i) => put(String(i)));
  const writes = [large, [put('a')], [put('b')]].map((batch) => writer.write(batch));
  await turn();
  await session.result();
  await session.result();
  await Promise.all(writes);
  expect(session.batches.map((batch) => batch.length)).toEqual([5_000, 2]);
});

test('a refused group rejects all its writes and is reported', async () => {
  const { session, writer, failures } = setUp();
  const writes = Promise.allSettled([writer.write([put('a')]), writer.write([put('b')])]);
  await turn();
  await session.result(new Error('No space left on device'));
  for (const write of await writes) {
    expect(write).toMatchObject({ status: 'rejected', reason: { code: 'DISK_FULL' } });
  }
  expect(failures).toHaveLength(1);
  const next = writer.write([put('c')]);
  await turn();
  await session.result();
  await next;
});
