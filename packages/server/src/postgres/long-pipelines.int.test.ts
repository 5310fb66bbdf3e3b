import { tmpdir } from 'node:os';
import { silentLog } from '@themisdb/base';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, onTestFinished, test } from 'vitest';
import { makeNodeEnv } from '../env/index.ts';
import { bind, execute, parse, query, RawClient, sync } from '../testing/postgres-client.ts';
import { startTestServer } from '../testing/test-server.ts';

const length = byEffort(1200, 3000, 100_000);
const increment = 'UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n';
const repeated = (...messages: Buffer[]): Buffer[] => Array.from({ length }, () => messages).flat();

test.each([
  ['simple queries', () => repeated(query(increment))],
  [
    'prepared statements',
    () => [parse(increment, 's'), ...repeated(bind('', 's'), execute(), sync)],
  ],
  [
    'statements of one transaction',
    () => [parse(increment, 's'), ...repeated(bind('', 's'), execute()), sync],
  ],
])(
  'a long pipeline of %s runs in order, while another client is served',
  longTest,
  async (_, messages) => {
    // Reading the clock advances it, so that time slices end however fast the machine is.
    const real = makeNodeEnv({ dataRoot: tmpdir(), log: silentLog });
    let aheadMs = 0;
    const clock = {
      ...real.clock,
      monotonicMs: () => real.clock.monotonicMs() + (aheadMs = Math.min(2000, aheadMs + 0.2)),
    };
    const server = await startTestServer({}, { ...real, clock });
    const { port } = server.running;
    const [client, other] = [await RawClient.loggedIn(port), await RawClient.loggedIn(port)];
    onTestFinished(() => {
      for (const { socket } of [client, other]) socket.destroy();
      return server.stop();
    });
    await other.exchange(
      query('CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)'),
    );
    const read = query('SELECT n FROM t WHERE id = 1');

    client.socket.write(Buffer.concat(messages()));
    const rows: string[] = [];
    const receive = async (): Promise<void> => {
      while (rows.length < length) {
        const responses = await client.exchange();
        expect(responses.filter((each) => /^(E|closed)/.test(each))).toEqual([]);
        for (const each of responses) if (each.startsWith('D')) rows.push(each);
      }
    };
    const interrupt = async (): Promise<void> => {
      for (let n = 0; n < 3; n++) expect(await other.exchange(read)).toContain('C SELECT 1');
      expect(rows.length).toBeLessThan(length);
    };
    await Promise.all([receive(), interrupt()]);
    expect(rows).toEqual(Array.from({ length }, (_, n) => `D ${n + 1}`));
    expect(await other.exchange(read)).toContain(`D ${length}`);
  },
);
