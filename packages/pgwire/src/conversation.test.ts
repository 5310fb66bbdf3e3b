import { utf8Encode } from '@themisdb/base';
import { expect, test } from 'vitest';
import { Conversation } from './conversation.ts';

const message = (type: string, body = ''): string =>
  `${type}\0\0\0${String.fromCharCode(4 + body.length)}${body}`;
const ready = message('Z', 'I');

test.each([1, 3, 100])('a connection is idle only between requests, in chunks of %i', (size) => {
  const conversation = new Conversation();
  for (const [from, text, isIdle] of [
    ['fromClient', message('p', 'secret'), false],
    ['fromServer', message('R', 'ok') + ready, true],
    ['fromClient', message('Q', 'a') + message('Q', 'b'), false],
    ['fromServer', ready + message('D', ready), false],
    ['fromServer', ready, true],
    ['fromClient', 'P\0', false],
    ['fromClient', '\0\0\x05a' + message('H'), false],
    ['fromClient', message('S'), false],
    ['fromServer', message('Z', 'T'), false],
    ['fromClient', message('Q', 'commit'), false],
    ['fromServer', ready, true],
  ] as const) {
    for (let at = 0; at < text.length; at += size)
      conversation[from](utf8Encode(text.slice(at, at + size)));
    expect(conversation.isIdle, JSON.stringify(text)).toBe(isIdle);
  }
});
