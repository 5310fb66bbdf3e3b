import { expect, test } from 'vitest';
import { doc, withStore, write } from '@themisdb/storage/testing';

test('the error of a taken value names the value and the key of the entity that has it', () =>
  withStore(1, async ({ store }) => {
    const made = await store.createCollection('default', { name: 'people' });
    const index = { type: 'persistent', fields: ['mail', 'team'], name: 'mails', unique: true };
    await store.createIndex(made, index);
    const people = store.catalog().byId(made.id)!;
    const person = (key: string, mail: string) => doc({ _key: key, mail, team: 7 });
    await write(store, (t) => t.writer(people).insert(person('ada', 'a@x')));

    await write(store, async (t) => {
      // The value is held first by a committed entity, and then by one that this transaction has just
      // written.
      await expect(t.writer(people).insert(person('bob', 'a@x'))).rejects.toMatchObject({
        code: 'UNIQUE_VIOLATION',
        message:
          'the entity with the key "bob" cannot have mail "a@x", team 7: the one with the key "ada" has it already, and index "mails" is unique',
        details: { index: 'mails', fields: ['mail', 'team'], key: 'bob', holder: 'ada' },
      });
      await t.writer(people).insert(person('cy', 'c@x'));
      await expect(t.writer(people).put(person('dan', 'c@x'))).rejects.toThrow(
        '"cy" has it already',
      );
    });
  }));

test('long values are cut in the error', () =>
  withStore(1, async ({ store }) => {
    const made = await store.createCollection('default', { name: 'c' });
    await store.createIndex(made, { type: 'persistent', fields: ['text'], unique: true });
    const c = store.catalog().byId(made.id)!;
    const text = 'x'.repeat(300);
    await write(store, (t) => t.writer(c).insert(doc({ _key: 'a', text })));
    await write(store, async (t) => {
      const error = await Promise.resolve(t.writer(c).insert(doc({ _key: 'b', text }))).catch(
        (caught: unknown) => caught,
      );
      expect((error as Error).message.length).toBeLessThan(250);
    });
  }));
