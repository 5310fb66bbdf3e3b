import { expect, onTestFinished, test, vi } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { startTestCli } from '../testing/cli.ts';

test('a forced promotion tells what becomes of the other cluster', longTest, async () => {
  const [first, second] = [await startTestCli(), await startTestCli()];
  onTestFinished(() => second.stop());
  const until = (command: string, text: RegExp): Promise<void> =>
    vi.waitFor(async () => expect((await second.run([command])).out).toMatch(text), 60_000);
  const follow = async (): Promise<void> => {
    await second.run(['standby', '--of', first.url]);
    await until('standby', /following/);
  };
  try {
    await follow();
    expect((await second.run(['promote', '--force', '--detach'])).err).toContain('give either');
    await second.run(['promote', '--force']);
    await until('jobs', /fence.* done/);
    expect((await first.run(['promote', '--force'])).out).toContain('stays writable');
    await follow();
  } finally {
    await first.stop();
  }
  expect((await second.run(['promote', '--force'])).out).toContain('until it is read-only');
  await until('jobs', /fence.* running .*cannot be reached/);
});
