import { expect, test } from 'vitest';
import { newTab, titleOf, withChange, withoutTab, withTab, type Tabs } from './tabs.ts';

const a = newTab('RETURN 1');
const b = newTab('RETURN 2');
const c = newTab('RETURN 3');
const ids = ({ open }: Tabs): string[] => open.map(({ id }) => id);

test('a new query takes the place of an empty one', () => {
  const empty = newTab();
  const tabs = withTab({ open: [a, empty], current: empty.id }, b);
  expect([ids(tabs), tabs.current]).toEqual([[a.id, b.id], b.id]);
});

test('closing a tab selects its neighbour, and one tab always remains', () => {
  const tabs: Tabs = { open: [a, b, c], current: b.id };
  expect(withoutTab(tabs, b.id).current).toBe(c.id);
  expect(withoutTab({ ...tabs, current: c.id }, c.id).current).toBe(b.id);
  expect(withoutTab(tabs, a.id).current).toBe(b.id);
  const last = withoutTab({ open: [a], current: a.id }, a.id);
  expect(last.open.map(({ text }) => text)).toEqual(['']);
  expect(last.current).toBe(last.open[0]!.id);
});

test('a change keeps the others', () => {
  const changed = withChange({ open: [a, b], current: a.id }, b.id, { text: 'x' });
  expect(changed.open).toEqual([a, { ...b, text: 'x' }]);
});

test("a tab's title is its name, its first comment or its first words", () => {
  expect(titleOf({ name: 'Mine', text: 'RETURN 1' })).toBe('Mine');
  expect(titleOf({ text: '\n// Busiest airports\nFOR a IN b RETURN a' })).toBe('Busiest airports');
  expect(titleOf({ text: 'FOR a\n  IN b RETURN a' })).toBe('FOR a IN b RETURN a');
});
