import { expect, test } from 'vitest';
import { replaceTextFile } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { makeSimEnv, SimScheduler, type SimEnv } from '@themisdb/testing';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { ClusterClock } from './cluster-clock.ts';

const hour = 3_600_000;
const month = 30 * 24 * hour;

/** Servers in virtual time, with a round trip of 2 ms. */
class Servers {
  readonly scheduler = new SimScheduler();
  readonly clocks = new Map<number, ClusterClock>();
  readonly #envs = new Map<number, SimEnv>();
  readonly #reference = makeSimEnv(0, { scheduler: this.scheduler }).clock;
  ids: readonly number[];

  constructor(ids: readonly number[]) {
    this.ids = ids;
  }

  get trueMs(): number {
    return this.#reference.nowMs();
  }

  env(id: number): SimEnv {
    if (!this.#envs.has(id)) {
      const env = makeSimEnv(id, { scheduler: this.scheduler });
      env.clock.jump(this.trueMs - env.clock.nowMs());
      this.#envs.set(id, env);
    }
    return this.#envs.get(id)!;
  }

  async start(id: number): Promise<ClusterClock> {
    const env = this.env(id);
    const clock = await ClusterClock.open({
      env,
      disk: env.disk,
      peers: {
        servers: () => this.ids.filter((other) => other !== id),
        read: async (node) => {
          await env.timers.sleep(1);
          const reading = this.clocks.get(node)?.read();
          await env.timers.sleep(1);
          if (reading === undefined) throw themisError('CONNECTION_FAILED', { message: 'down' });
          return reading;
        },
      },
    });
    this.clocks.set(id, clock);
    await clock.start();
    return clock;
  }

  crash(id: number): void {
    this.env(id).crash();
    this.clocks.delete(id);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.scheduler.at(ms, resolve));
  }

  warnings(id: number): string[] {
    const lines = this.env(id).log.lines.filter(({ level }) => level === 'warn');
    return lines.map(({ message }) => message);
  }
}

function withServers(
  ids: readonly number[],
  body: (servers: Servers) => Promise<void>,
): Promise<void> {
  const servers = new Servers(ids);
  return servers.scheduler.run(() => body(servers));
}

const orders = ['123', '132', '213', '231', '312', '321'].map((order) => [...order].map(Number));
const cases = [month, -month].flatMap((errorMs) =>
  ['at its start', 'by a jump'].map((when) => [errorMs / (24 * hour), when, errorMs] as const),
);

test.each(sampleByEffort(cases, 1))(
  'one of three clocks is wrong by %i days %s: no order of starts and restarts lets it matter',
  longTest,
  async (_days, when, errorMs) => {
    for (const order of orders)
      for (const restarted of [1, 2, 3])
        await withServers([1, 2, 3], async (servers) => {
          /**
           * Checks for three seconds that no node's cluster time or retention time is ahead of the true
           * time. Returns the largest lag seen.
           */
          const watch = async (): Promise<number> => {
            let worstMs = 0;
            for (let n = 0; n < 12; n++, await servers.sleep(250))
              for (const clock of servers.clocks.values()) {
                expect(clock.retentionMs() - servers.trueMs).toBeLessThan(10);
                if (!clock.isSet) continue;
                expect(clock.nowMs() - servers.trueMs).toBeLessThan(10);
                worstMs = Math.max(worstMs, servers.trueMs - clock.nowMs());
              }
            return worstMs;
          };
          if (when === 'at its start') servers.env(3).clock.jump(errorMs);
          for (const id of order) await Promise.all([servers.start(id), watch()]);
          if (when === 'by a jump') servers.env(3).clock.jump(errorMs);
          expect(await watch()).toBeLessThan(10);
          servers.crash(restarted);
          expect(await watch()).toBeLessThan(10);
          await servers.start(restarted);
          expect(await watch()).toBeLessThan(10);
          for (const [id, clock] of servers.clocks) {
            expect([clock.isOffset, clock.heldMs]).toEqual([id === 3, 0]);
            expect(servers.trueMs - clock.retentionMs()).toBeLessThan(10);
          }
          expect(servers.warnings(3).join()).toMatch(/differs from cluster time/);
        });
  },
);

test('cluster time is not set before the first sample of a peer', () =>
  withServers([1, 2], async (servers) => {
    const clock = await servers.start(1);
    await servers.sleep(5000);
    expect([clock.isSet, clock.retentionMs()]).toEqual([false, 0]);
    await servers.start(2);
    await servers.sleep(150);
    expect(clock.isSet).toBe(true);
  }));

test.each([
  [month, 0],
  [12 * month, 1],
])('a start after %i ms holds retention, with %i warnings', (gapMs, warnings) =>
  withServers([1], async (servers) => {
    await servers.start(1);
    await servers.sleep(5000);
    servers.crash(1);
    servers.env(1).clock.jump(gapMs);
    const clock = await servers.start(1);
    await servers.sleep(5000);
    expect(clock.heldMs).toBeGreaterThanOrEqual(gapMs - hour);
    expect(servers.warnings(1)).toHaveLength(warnings);
  }),
);

test('a jump holds retention at once, and the hold ends when the clock returns', () =>
  withServers([1], async (servers) => {
    const clock = await servers.start(1);
    servers.env(1).clock.jump(month);
    expect(clock.nowMs()).toBe(servers.trueMs + month);
    expect(clock.retentionMs() - servers.trueMs).toBeLessThan(10);
    await servers.sleep(5000);
    expect(servers.warnings(1)).toEqual([expect.stringMatching(/themisdb clock confirm/)]);
    expect(clock.read().holdRemainingMs / hour).toBeCloseTo(30, 1);
    servers.env(1).clock.jump(-month);
    expect(clock.heldMs).toBe(0);
  }));

test('a hold lasts for 1/24 of the jump in running time, over crashes', () =>
  withServers([1], async (servers) => {
    await servers.start(1);
    servers.crash(1);
    servers.env(1).clock.jump(4 * hour);
    for (let run = 0; run < 3; run++) {
      const clock = await servers.start(1);
      await servers.sleep(185_000);
      expect(clock.retentionMs()).toBeLessThan(servers.trueMs + 10);
      servers.crash(1);
    }
    const clock = await servers.start(1);
    await servers.sleep(65_000);
    expect(clock.nowMs() - clock.retentionMs()).toBeLessThan(10);
  }));

test('a confirmation ends the hold for good', () =>
  withServers([1], async (servers) => {
    const clock = await servers.start(1);
    servers.env(1).clock.jump(month);
    await clock.confirm();
    servers.crash(1);
    expect((await servers.start(1)).heldMs).toBe(0);
  }));

test('a wrong majority is held too, also on a node that joins meanwhile', () =>
  withServers([1, 2, 3], async (servers) => {
    for (const id of servers.ids) await servers.start(id);
    await servers.sleep(2000);
    for (const id of [1, 2, 4]) servers.env(id).clock.jump(month);
    await servers.sleep(2000);
    servers.ids = [1, 2, 3, 4];
    await servers.start(4);
    await servers.sleep(2000);
    for (const clock of servers.clocks.values()) {
      expect(clock.nowMs() - servers.trueMs).toBeGreaterThan(month - 10);
      expect(clock.retentionMs() - servers.trueMs).toBeLessThan(10);
    }
  }));

test('a damaged file is refused with the way out', () =>
  withServers([1], async (servers) => {
    await replaceTextFile(servers.env(1).disk, 'clock', '{"trustedMs":');
    await expect(servers.start(1)).rejects.toThrow(/clock .* delete the file/);
  }));
