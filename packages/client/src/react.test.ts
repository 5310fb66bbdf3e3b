import { act, createElement } from 'react';
import { createRoot } from 'react-dom/client';
import { renderToString } from 'react-dom/server';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Subscription, type LiveOptions } from './live-query.ts';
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

/** Mounts a component that renders nothing, and so needs next to no DOM. `shown` has each state that differs from the one before. */
function mountList() {
  vi.stubGlobal('IS_REACT_ACT_ENVIRONMENT', true);
  vi.stubGlobal('window', { HTMLIFrameElement: Map });
  onTestFinished(() => void vi.unstubAllGlobals());
  const document = { addEventListener() {} };
  const root = createRoot({
    ...document,
    nodeType: 1,
    tagName: 'DIV',
    ownerDocument: document,
  } as never);
  const subscriptions: Subscription<string>[] = [];
  const shown: string[] = [];
  type Props = { client: Parameters<typeof useLiveQuery>[0]; limit: number };
  const List = ({ client, limit }: Props): null => {
    const { rows = [], status } = useLiveQuery<string>(client, 'TABLE names LIMIT $1', [limit]);
    const text = [status, ...rows].join(' ');
    if (text !== shown.at(-1)) shown.push(text);
    return null;
  };
  const live = (_query: string, _params: unknown, options: LiveOptions): Subscription<string> => {
    subscriptions.push(new Subscription({ id: '', query: '' }, options, () => undefined));
    return subscriptions.at(-1)!;
  };
  return {
    shown,
    newClient: () => ({ live }) as unknown as Props['client'],
    render: (props: Props) => act(async () => root.render(createElement(List, props))),
    deliver: (...rows: string[]) => act(async () => subscriptions.at(-1)!.update([{ rows }], '')),
  };
}

test('the previous rows stay while a changed query loads, but not for another client', async () => {
  const { shown, newClient, render, deliver } = mountList();
  const client = newClient();
  await render({ client, limit: 1 });
  await deliver('a');
  await render({ client, limit: 2 });
  await deliver('a', 'b');
  await render({ client: newClient(), limit: 2 });
  expect(shown).toEqual(['connecting', 'live a', 'connecting a', 'live a b', 'connecting']);
});
