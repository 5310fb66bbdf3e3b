import { expect, test } from 'vitest';
import { themisError } from '@themisdb/protocol';
import { ThemisClient, type TransactionOptions } from './client.ts';
import type { Transport, TransportResponse } from './transport/transport.ts';

/** Runs a transaction whose connection breaks once, at this step. Returns the steps that were sent, and any error. */
async function breakingAt(broken: string, options: TransactionOptions = {}): Promise<string> {
  const steps: string[] = [];
  const send: Transport['send'] = async ({ path }) => {
    const step = /^\/transaction\/(\w+)/.exec(path)?.[1] ?? 'put';
    const breaks = step === broken && !steps.includes(step);
    steps.push(step);
    if (breaks) throw themisError('CONNECTION_FAILED', { message: 'm', details: { sent: true } });
    const response: Partial<TransportResponse> = {
      status: 200,
      header: (name) => (name === 'x-themis-transaction' && broken !== 'header' ? 't' : undefined),
      text: async () => '{"id": "t"}',
    };
    return response as TransportResponse;
  };
  const client = new ThemisClient({ url: 'http://node', transport: { send } as Transport });
  await client
    .transaction((tx) => tx.put('films/alien', {}), options)
    .catch(() => steps.push('error'));
  return steps.join(' ');
}

test.each([
  ['begin', 'begin begin put commit'],
  ['put', 'begin put rollback begin put commit'],
  ['commit', 'begin put commit commit'],
])(
  'a transaction whose node dies at %s runs again unless it may have committed',
  async (step, sent) => {
    expect(await breakingAt(step, { isolation: 'snapshot' })).toBe(sent);
  },
);

test.each([
  ['nothing', 'put commit'],
  ['put', 'put begin put commit'],
  ['commit', 'put commit commit'],
  ['header', 'put error'],
])(
  'a transaction without options begins with its first statement; lost: %s',
  async (step, sent) => {
    expect(await breakingAt(step)).toBe(sent);
  },
);
