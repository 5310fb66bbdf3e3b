import { tmpdir } from 'node:os';
import { silentLog } from '@themisdb/base';
import { expect, onTestFinished, test } from 'vitest';
import type { ConfigInput } from '../config/config.ts';
import { makeNodeEnv } from '../env/index.ts';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';
import { startTestServer } from '../testing/test-server.ts';

const dayMs = 86_400_000;
const protocols = [
  { name: 'simple', query: { text: 'SELECT 1' } },
  { name: 'extended', query: { text: 'SELECT $1::int', values: [1] } },
];

/** Connects with an API key that is valid for a day. The test can move the wall clock, and stop the monotonic one. */
async function connect(flags: ConfigInput['flags'] = {}) {
  const real = makeNodeEnv({ dataRoot: tmpdir(), log: silentLog });
  const time: { aheadMs: number; stoppedAtMs?: number } = { aheadMs: 0 };
  const clock = {
    ...real.clock,
    nowMs: () => real.clock.nowMs() + time.aheadMs,
    monotonicMs: () => time.stoppedAtMs ?? real.clock.monotonicMs(),
  };
  const server = await startTestServer({ 'limits.passwordCost': 10, ...flags }, { ...real, clock });
  onTestFinished(() => server.stop());
  const [user, password] = ['root', 'correct horse'];
  const grants = [{ role: 'admin', namespaces: ['*'] }];
  await server.send('POST', '/api/admin/users', { json: { name: user, password, grants } });
  const { json } = await server.send('POST', '/api/admin/api-keys', {
    json: { user, expires_in_ms: dayMs },
    headers: { authorization: `Basic ${btoa(`${user}:${password}`)}` },
  });
  const client = await connectSql(server.running.port, { user: 'token', password: json.key });
  onTestFinished(() => client.end());
  return { client, clock, time };
}

test.each(protocols)(
  'a connection ends when its credential has expired ($name)',
  async ({ query }) => {
    const { client, time } = await connect();
    const ended = new Promise((resolve) => client.once('end', resolve));
    expect(await outcomeOf(client.query(query))).toBe('ok');
    time.aheadMs = 2 * dayMs;
    expect(await outcomeOf(client.query(query))).toBe('28000');
    await ended;
  },
);

test.each(protocols)(
  "statements count towards their user's rate limit ($name)",
  async ({ query }) => {
    const { client, clock, time } = await connect({ 'limits.userRequestsPerSecond': 3 });
    for (let second = 0; second < 2; second++) {
      time.stoppedAtMs = clock.monotonicMs() + 1001;
      const outcomes: string[] = [];
      for (let n = 0; n < 4; n++) outcomes.push(await outcomeOf(client.query(query)));
      expect(outcomes).toEqual(['ok', 'ok', 'ok', '53000']);
    }
  },
);
