import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode } from '@themisdb/base';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { MetadataStore } from '../contract.ts';
import { startTestEtcd, startTestPostgres } from '../testing/index.ts';
import { openMetadata } from './index.ts';

const waitOptions = { timeout: 120_000 };

/** Appends numbers to a list shared by all writers, and records the outcome of each write. */
class Writer {
  static #numbers = 0;
  readonly acknowledged: string[] = [];
  readonly refused: string[] = [];
  readonly errors: unknown[] = [];

  async run(store: MetadataStore, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#append(store).catch((error: unknown) => this.errors.push(error));
      await sleep(Math.random() * 20);
    }
    await store.close();
  }

  async #append(store: MetadataStore): Promise<void> {
    const item = String(++Writer.#numbers);
    const entry = await store.get('list');
    const revision = await store.put('list', `${entry?.value ?? ''} ${item}`, entry?.revision);
    (revision === undefined ? this.refused : this.acknowledged).push(item);
  }
}

async function untilEachHasMore(
  writers: readonly Writer[],
  list: 'acknowledged' | 'errors',
): Promise<void> {
  await Promise.all(
    writers.map((writer) => {
      const before = writer[list].length;
      return vi.waitUntil(() => writer[list].length > before + 1, waitOptions);
    }),
  );
}

test.for([
  ['etcd', startTestEtcd],
  ['PostgreSQL', startTestPostgres],
] as const)(
  '%s is cut off and crashes under load, and every response was correct',
  async ([, start], { skip }) => {
    const server = (await start()) ?? skip('needs etcd or PostgreSQL');
    const open = (): MetadataStore => openMetadata(server.url, { timeoutMs: 1000 });
    const end = new AbortController();
    onTestFinished(() => end.abort());
    onTestFinished(() => server.close());
    const writers = Array.from({ length: 4 }, () => new Writer());
    const running = writers.map((writer) => writer.run(open(), end.signal));
    await untilEachHasMore(writers, 'acknowledged');
    for (const isCrash of [false, true, false, true]) {
      if (isCrash) await server.stop();
      else server.cut();
      await untilEachHasMore(writers, 'errors');
      if (isCrash) await server.restart();
      else server.heal();
      await untilEachHasMore(writers, 'acknowledged');
    }
    end.abort();
    await Promise.all(running);

    const reader = open();
    onTestFinished(() => reader.close());
    const list = (await vi.waitFor(() => reader.get('list'), waitOptions))!.value.split(' ');
    for (const { acknowledged, refused, errors } of writers) {
      expect(list.filter((item) => acknowledged.includes(item))).toEqual(acknowledged);
      expect(list.filter((item) => refused.includes(item))).toEqual([]);
      expect(errors.filter((error) => !hasCode(error, 'METADATA_UNAVAILABLE'))).toEqual([]);
    }
    await server.wipe();
    expect(await vi.waitFor(() => reader.get('list'), waitOptions)).toBeUndefined();
  },
);
