import { expect, test } from 'vitest';
import { Intake, requestsPerTurn } from './intake.ts';

test('a burst begins over several turns, and a later request does not overtake it', async () => {
  const turns: (() => void)[] = [];
  const intake = new Intake({ yield: () => new Promise((resolve) => turns.push(resolve)) });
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
    await Promise.resolve();
  }
  expect(begun).toEqual(admitted);
});
