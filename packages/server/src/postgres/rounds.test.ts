import { expect, test } from 'vitest';
import { Rounds, type RoundMember } from './rounds.ts';

function setUp() {
  const deferred: (() => void)[] = [];
  const events: string[] = [];
  const rounds = new Rounds({ defer: (run) => void deferred.push(run) });
  const member = (name: string): RoundMember => ({
    serve() {
      events.push(`${rounds.isServing(this) ? 'serve' : 'answer'} ${name}`);
    },
    send: () => void events.push(`send ${name}`),
  });
  const endTurn = (): string[] => {
    for (const run of deferred.splice(0)) run();
    return events.splice(0);
  };
  return { rounds, member, events, endTurn };
}

test('the statements of one turn run in the order of their arrival, before their responses are sent', () => {
  const { rounds, member, endTurn } = setUp();
  const a = member('a');
  const b = member('b');
  for (const each of [a, b]) rounds.add(each);
  expect(endTurn()).toEqual(['serve a', 'serve b', 'send a', 'send b']);
  for (const each of [b, a]) rounds.add(each);
  expect(endTurn()).toEqual(['serve b', 'serve a', 'send b', 'send a']);
});

test('a client that has the server to itself is answered at once', () => {
  const { rounds, member, events, endTurn } = setUp();
  const a = member('a');
  rounds.add(a);
  endTurn();
  rounds.add(a);
  expect(events).toEqual(['answer a']);
});

test('the first response does not wait for the statements of a thousand connections', () => {
  const { rounds, member, endTurn } = setUp();
  for (let i = 0; i < 1000; i++) rounds.add(member(String(i)));
  const events = endTurn();
  expect(new Set(events).size).toBe(2000);
  expect(events.indexOf('send 0')).toBeLessThan(20);
});
