import { expect, test } from 'vitest';
import { legibleLabels } from './labels.ts';

test('long labels need more room than short ones', () => {
  const shown = (label: string): string[] => [
    ...legibleLabels([0, 50, 100, 150].map((x) => ({ id: String(x), label, x, y: 0 }))),
  ];
  expect(shown('SFO')).toEqual(['0', '50', '100', '150']);
  expect(shown('CREATE SEQUENCE')).toEqual(['0', '150']);
});
