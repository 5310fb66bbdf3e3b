import { describe, expect, onTestFinished, test } from 'vitest';
import { button, queryPath, see } from './find.ts';
import { needsChromium, useConsole } from './fixture.ts';
import { inspect } from './inspect.ts';
import { oneNode } from './servers.ts';

// Each test builds on the state that the previous one left.
describe('live queries and GraphQL in a browser', needsChromium, () => {
  const it = useConsole((folder) => oneNode(folder));

  test('the console follows a query until it is switched off', async () => {
    await it.client.sql('CREATE TABLE notes (body text)');
    const page = await it.open(queryPath('SELECT body FROM notes'));
    await button(page, 'Live').click();
    for (const name of ['first', 'second']) {
      await it.client.sql('INSERT INTO notes VALUES ($1)', [name]);
      await page.getByRole('gridcell', { name }).waitFor();
    }
    await inspect(page, 'live-query');
    await button(page, 'Live').click();
    await expect
      .poll(async () => (await fetch(`${it.url}/metrics`)).text())
      .toContain('themis_live_subscriptions 0');
  });

  test('the console runs GraphQL with variables', async () => {
    const page = await it.open(
      queryPath('query ($body: String!) { notes(where: { body: { _neq: $body } }) { body } }'),
    );
    await button(page, /^Run/).click();
    await see(page, 'was not provided');
    await page.getByLabel('$body').fill('first');
    await button(page, /^Run/).click();
    await page.getByRole('gridcell', { name: 'second' }).waitFor();
    await inspect(page, 'graphql');
  });

  test('the console lists the subscriptions, without their literals', async () => {
    const live = it.client.live(`SELECT body FROM notes WHERE body <> 'secret'`);
    onTestFinished(() => live.close());
    await live.next();
    const page = await it.open('/activity');
    const row = page
      .getByRole('region', { name: 'Live queries' })
      .getByRole('row', { name: /notes/ });
    expect(await row.textContent()).not.toContain('secret');
    await inspect(page, 'live-queries');
  });
});
