import { expect, test } from 'vitest';
import { Pulse } from './pulse.ts';

test('the watchdog side sees the running query and the heartbeats', () => {
  const pulse = new Pulse();
  const other = new Pulse(pulse.memory);
  expect([other.query, other.beats]).toEqual([undefined, 0]);
  const first = { id: '9', namespace: 'a', text: 'RETURN\n"é€😀"' };
  const long = { id: '12', namespace: 'a', text: 'x'.repeat(1000) };
  for (const query of [first, { ...first, id: '10' }, { ...first, namespace: 'b' }, long, first]) {
    pulse.setQuery(query);
    expect(other.query).toEqual({ ...query, text: query.text.slice(0, 200) });
    pulse.setQuery(undefined);
    expect(other.query).toBeUndefined();
  }
  pulse.beat();
  expect(other.beats).toBe(1);
});
