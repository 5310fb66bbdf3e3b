import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { expect, test } from 'vitest';
import { useLiveQuery } from './react.ts';

test('a server renders the initial rows, and does not subscribe', () => {
  const client = { live: () => expect.unreachable() };
  const Names = ({ initialRows }: { initialRows?: string[] }): string =>
    useLiveQuery(client, 'TABLE names', [], { initialRows }).rows?.join() ?? 'loading';
  expect(renderToString(createElement(Names, { initialRows: ['Ada', 'Bob'] }))).toBe('Ada,Bob');
  expect(renderToString(createElement(Names))).toBe('loading');
});

test('so does a server with another copy of React, as Next.js has', () => {
  const client = { live: () => expect.unreachable() };
  // Outside of a component, our copy is just as idle.
  expect(useLiveQuery(client, 'TABLE names', [], { initialRows: ['Ada'] })).toMatchObject({
    rows: ['Ada'],
  });
});
