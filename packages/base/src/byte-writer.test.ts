import { expect, test } from 'vitest';
import { ByteWriter } from './byte-writer.ts';
import { utf8Decode } from './bytes.ts';

test.each(['', 'plain', 'aé', '😀', `${'x'.repeat(200)}😀é`, '€'.repeat(300)])(
  'a text is written as UTF-8, whatever room is left: %#',
  (text) => {
    for (let room = 1; room < 210; room++) {
      const out = new ByteWriter(room);
      out.text('<');
      out.text(text);
      out.text('>');
      expect(utf8Decode(out.subarray())).toBe(`<${text}>`);
    }
  },
);
