import { expect, test } from 'vitest';
import { silentLog } from '@themisdb/base';
import { AuditCheck, hashOfLine, type AuditHead } from './audit-chain.ts';
import { AuditLog } from './audit-log.ts';
import { MemoryFile } from './memory-file.ts';

const env = {
  clock: { nowMs: () => 0, monotonicMs: () => 0 },
  timers: {
    after: () => ({ cancel: () => undefined }),
    sleep: () => Promise.resolve(),
    yield: () => Promise.resolve(),
    defer: queueMicrotask,
  },
  log: silentLog,
};

async function openLog(file: MemoryFile): Promise<AuditLog> {
  return AuditLog.on(file.open, env);
}

async function tenEntries(): Promise<{
  readonly lines: readonly string[];
  readonly head: AuditHead;
}> {
  const log = await openLog(new MemoryFile());
  for (let n = 0; n < 10; n++) await log.record('ACCESS_CHANGED', { by: `user ${n}` });
  return { lines: (await log.read(0)).lines, head: log.head };
}

function faultOf(lines: readonly string[], known: readonly AuditHead[]): string | undefined {
  const check = new AuditCheck(known);
  for (const line of lines) {
    const fault = check.add(line);
    if (fault !== undefined) return fault;
  }
  return check.end();
}

test('an untouched log verifies, even if its start was removed', async () => {
  const { lines, head } = await tenEntries();
  expect(faultOf(lines, [head])).toBeUndefined();
  expect(faultOf(lines.slice(4), [head])).toBeUndefined();
});

test('reports a changed, removed or moved line, and a truncated or rewritten end', async () => {
  const { lines, head } = await tenEntries();
  const changed = lines.map((line, n) => (n === 4 ? line.replace('user 4', 'nobody') : line));
  const swapped = [...lines.slice(0, 3), lines[4]!, lines[3]!, ...lines.slice(5)];
  let previous = '';
  const rehashed = changed.map((line) => {
    const next = JSON.stringify({ ...JSON.parse(line), previous });
    previous = hashOfLine(next);
    return next;
  });
  expect(faultOf(changed, [head])).toBe('entry 5 was changed');
  expect(faultOf(lines.toSpliced(6, 1), [head])).toMatch(/^entry 7 is missing/);
  expect(faultOf(swapped, [head])).toMatch(/^entry 4 is missing/);
  expect(faultOf(lines.slice(0, 8), [head])).toMatch(/^the end is missing: there were 10 entries/);
  const recoverHead = { n: 10, hash: previous };
  expect(faultOf(rehashed, [head, recoverHead])).toMatch(/^entry 10 or one before it was changed/);
});

test('a new log fails verification, and may belong to a wiped node unless a recorded head matches', async () => {
  const { lines, head } = await tenEntries();
  const fresh = await openLog(new MemoryFile());
  for (let n = 0; n < 12; n++) await fresh.record('LOGIN', { user: 'anna' });
  const { lines: others } = await fresh.read(0);
  expect(faultOf(others, [head])).toMatch(/was changed.*wiped or replaced/);
  expect(faultOf(others.slice(0, 2), [head])).toMatch(/was cut.*wiped or replaced/);
  const early = { n: 1, hash: hashOfLine(lines[0]!) };
  expect(faultOf(lines.slice(0, 8), [early, head])).toMatch(/the log was cut$/);
});

test('the chain continues after a restart, dropping an entry that a crash left incomplete', async () => {
  const file = new MemoryFile();
  const first = await openLog(file);
  await first.record('ACCESS_CHANGED', { by: 'user anna' });
  await file.write(await file.size(), Buffer.from('{"n":2,"time":"19'));
  const second = await openLog(file);
  await Promise.all([
    second.record('LOGIN', { user: 'anna' }),
    second.record('LOGIN', { user: 'bert' }),
  ]);
  const { lines, next } = await second.read(0);
  expect(lines.map((line) => (JSON.parse(line) as { n: number }).n)).toEqual([1, 2, 3]);
  expect(next).toBeUndefined();
  expect(faultOf(lines, [second.head])).toBeUndefined();
});

test('repeated denials are aggregated into one entry', async () => {
  const log = await openLog(new MemoryFile());
  const file = new MemoryFile();
  const counted = await openLog(file);
  for (let n = 0; n < 1000; n++) counted.count('LOGIN_FAILED', { user: 'anna' });
  await counted.close();
  const [line] = (await (await openLog(file)).read(0)).lines;
  expect(JSON.parse(line!)).toMatchObject({ event: 'LOGIN_FAILED', user: 'anna', times: 1000 });
  await log.close();
});
