import { expect, test } from 'vitest';
import { balanceText } from './balance-text.ts';

test('a running move shows its progress as the infrastructure roadmap does', () => {
  const text = balanceText({
    state: 'moving',
    ranges: [{ from: 'shard-001', to: 'shard-002', first: '00', last: '1f' }],
    progress: { entities: 9, bytes: 11.7e9, done: 0.45, remaining_ms: 900_000 },
    replicas: [],
    leaving: [],
    suggestions: [],
  });
  expect(text).toContain(
    'Shard 001 → 002: 45% complete (11.7GB / 26GB), 9 entities\nETA: 15 minutes\n',
  );
});
