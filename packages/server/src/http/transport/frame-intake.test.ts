import { expect, test } from 'vitest';
import { FrameIntake, requestsPerTurn } from './frame-intake.ts';

test('a burst is spread over several event loop iterations, and a later request does not overtake it', () => {
  const turns: (() => void)[] = [];
  const intake = new FrameIntake({ defer: (run) => void turns.push(run) });
  const begun: number[] = [];
  const admitted: number[] = [];
  const admit = (): void => {
    const n = admitted.length;
    admitted.push(n);
    intake.admit(() => begun.push(n));
  };
  for (let i = 0; i < 3 * requestsPerTurn; i++) admit();
  for (let turn = 1; turn <= 3; turn++) {
    admit();
    expect(begun).toHaveLength(turn * requestsPerTurn);
    turns.shift()!();
  }
  expect(begun).toEqual(admitted);
});

test('bursts below the limit are not divided', async () => {
  const intake = new FrameIntake({ defer: (run) => queueMicrotask(run) });
  for (let turn = 0; turn < 5; turn++) {
    let begun = 0;
    for (let i = 0; i < requestsPerTurn - 1; i++) intake.admit(() => begun++);
    expect(begun).toBe(requestsPerTurn - 1);
    await Promise.resolve();
  }
});
