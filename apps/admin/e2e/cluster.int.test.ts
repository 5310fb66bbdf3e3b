import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { commandPath } from '@themisdb/testing/server-process';
import type { Page } from 'playwright-core';
import { beforeAll, describe, expect, test, vi } from 'vitest';
import type { TopologyBody } from '../src/server/topology.ts';
import { button, field, link, see } from './find.ts';
import { needsChromium, useConsole } from './fixture.ts';
import { hands, mouse, type Hand } from './hands.ts';
import { inspect, takePicture } from './inspect.ts';
import { timeoutMs, securedCluster } from './servers.ts';

/** Enough documents that moving half of a shard at 1 KiB/s does not finish during a test. */
const documents = 2000;
const documentBytes = 4000;

describe('three processes with certificates', needsChromium, () => {
  const it = useConsole(securedCluster);

  beforeAll(async () => {
    await it.client.createCollection({ name: 'orders' });
    const text = 'x'.repeat(documentBytes);
    for (let done = 0; done < documents; done += 200)
      await it.client.query('FOR i IN 1..200 INSERT { text: @text } INTO orders', { text }).all();
  });

  /** Opens a page as `themisdb console` does. */
  async function open(path: string): Promise<Page> {
    const { code } = await it.client.request<{ code: string }>('POST', '/auth/codes');
    return it.open(`${path}#code=${code}`);
  }

  async function chooseKey(
    page: Page,
    hand: Hand,
    operator: string,
    names = ['client.crt', 'client.key'],
  ): Promise<void> {
    const [chooser] = await Promise.all([
      page.waitForEvent('filechooser'),
      hand.press(field(page, /^Certificate and key/)),
    ]);
    await chooser.setFiles(names.map((name) => join(it.folder, operator, name)));
  }

  async function sign(page: Page, hand: Hand): Promise<void> {
    await hand.press(button(page, 'Sign and send'));
    await expect.poll(() => page.locator('[role="dialog"]').count()).toBe(0);
  }

  async function ownership(): Promise<unknown> {
    const { shards } = await it.client.request<TopologyBody>('GET', '/api/admin/cluster');
    return shards.map(({ ranges }) => ranges);
  }

  async function expectAllDocuments(): Promise<void> {
    const query = 'FOR o IN orders FILTER o.text != null COLLECT WITH COUNT INTO n RETURN n';
    await expect.poll(() => it.client.query(query).all()).toEqual([documents]);
  }

  test.each(hands)('11. start a signed move, pause it and undo it, by $name', async (hand) => {
    const { press, fill, choose } = hand;
    const before = await ownership();
    const page = await open('/shards');
    const dialog = page.getByRole('dialog');
    await press(link(page, 'shard-002'));
    await press(button(page, 'Plan a move'));
    await choose(field(page, 'To'), 'shard-004');
    await fill(field(page, /^Rate limit/), '0.001');
    await press(button(page, 'Preview the move'));
    await press(button(page, 'Start the move'));
    await chooseKey(page, hand, 'admin');
    await sign(page, hand);
    await see(page, 'Part of shard-002 is moving to shard-004');
    await see(page, /about .* left/);
    await press(button(page, 'Pause'));
    await sign(page, hand);
    await see(page, 'The move is paused');
    await expect.poll(ownership).not.toEqual(before);
    await press(button(page, 'Change the limit'));
    await fill(field(page, /^Rate limit/), '50');
    await press(button(dialog, 'Change the limit'));
    await sign(page, hand);
    await press(button(page, 'Undo …'));
    await press(button(dialog, 'Undo the last move'));
    await sign(page, hand);
    await see(page, 'Nothing is moving');
    await expect.poll(ownership).toEqual(before);
    await expectAllDocuments();
  });

  test.each(hands)('12. revoke a certificate, by $name', async (hand) => {
    const holder = new ThemisClient({
      url: it.url,
      certs: join(it.folder, hand.name),
      retry: { attemptsMax: 1 },
    });
    const isLetIn = (): Promise<boolean> =>
      holder.request('GET', '/api/admin/cluster').then(
        () => true,
        () => false,
      );
    expect(await isLetIn()).toBe(true);
    const page = await open('/certificates');
    await hand.press(link(page, hand.name));
    await hand.press(button(page, 'Revoke …'));
    await hand.fill(field(page, /^Type /), hand.name);
    await hand.fill(field(page, 'Reason'), `${hand.name} was lost`);
    await hand.press(button(page, 'Revoke'));
    await chooseKey(page, hand, 'admin');
    await sign(page, hand);
    await see(page, `${hand.name} was lost`);
    await expect.poll(isLetIn).toBe(false);
    await holder.close();
  });

  test('the offered command renews a certificate, in the place where the cluster was secured', async () => {
    const page = await open('/certificates');
    const offered = await page.locator('.copyable code', { hasText: '--renew' }).innerText();
    const run = (command: string, input = ''): string => {
      const args = [commandPath, ...command.replace('npx themisdb ', '').split(' ')];
      const result = spawnSync(process.execPath, args, { cwd: it.folder, input, encoding: 'utf8' });
      expect(result.status, result.stderr).toBe(0);
      return result.stdout;
    };
    const [, passphrase] = /shown once: +(\S+)/.exec(run('secure --cluster skyline'))!;
    const certificate = (): string =>
      readFileSync(join(it.folder, 'skyline/node1/node.crt'), 'utf8');
    const before = certificate();
    run(offered, `${passphrase}\n`);
    expect(certificate()).not.toBe(before);
  });

  test('an incomplete or unauthorized key is rejected, and no key is sent or stored', async () => {
    const page = await open('/moves?plan=merge&from=shard-003&to=shard-004');
    const leaving: unknown[] = [];
    page.on('request', (request) => leaving.push(request.postData(), request.headers()));
    await button(page, 'Preview the move').click();
    await see(page.getByRole('dialog'), '25 %');
    await inspect(page, 'move-plan');
    await button(page, 'Start the move').click();
    await chooseKey(page, mouse, 'admin', ['client.crt']);
    await button(page, 'Sign and send').click();
    await see(page, 'give the file client.key');
    await chooseKey(page, mouse, 'watcher');
    await button(page, 'Sign and send').click();
    await see(page, 'This certificate is not allowed to sign this request');
    await inspect(page, 'sign');
    leaving.push(await page.context().storageState());
    const [, , secret] = readFileSync(join(it.folder, 'watcher/client.key'), 'utf8').split('\n');
    expect(JSON.stringify(leaving)).toContain('signature-input');
    expect(JSON.stringify(leaving)).not.toContain(secret);
    expect(await it.client.request('GET', '/api/admin/rebalance')).toMatchObject({ ranges: [] });
  });

  describe('during a move', () => {
    beforeAll(async () => {
      const post = (path: string, json: object): Promise<unknown> =>
        it.client.request('POST', path, { json });
      for (const [name, role, namespace] of [
        ['lena', 'admin', '*'],
        ['jonas', 'editor', 'demo'],
        ['mara', 'operator', '*'],
      ])
        await post('/api/admin/users', { name, grants: [{ role, namespaces: [namespace] }] });
      await post('/api/admin/api-keys', {
        user: 'jonas',
        label: 'nightly import 🌙 <b>لیل</b>',
        expires_in_ms: 3e8,
      });
      for await (const _ of it.client.streamBackup());
      await post('/api/v1/reshard/split', {
        from: 'shard-002',
        to: 'shard-004',
        bytes_per_second: 300,
      });
    });

    test.each([
      ['cluster', '/shards/shard-002', 'is moving to shard-004'],
      ['move', '/moves', 'Request latency'],
      ['overview-cluster', '/', 'The certificate of node-3 expires in 9 d'],
      ['certificates', '/certificates', 'The next to expire is node-3'],
      ['access', '/access', 'nightly import 🌙 <b>'],
      ['audit', '/audit', 'is intact'],
      ['backups', '/backups', 'Last backup from this node'],
    ])('the page %s is accessible and has no clipped text', async (name, path, ready) => {
      const page = await open(path);
      await see(page, ready);
      await inspect(page, name);
    });

    test('the page names failed nodes, marks stale data, and recovers when they return', async () => {
      const page = await open('/shards');
      await see(page, 'is moving to shard-004');
      await it.nodes[2]!.kill();
      await page.getByRole('row', { name: /^3 unreachable/ }).waitFor();
      await see(page, 'If one more fails');
      await link(page, 'Moves').click();
      await page.getByRole('progressbar').waitFor();
      await it.nodes[0]!.kill();
      await see(page.getByRole('alert'), 'The server is not responding');
      await see(page, /as of \d/);
      expect(await page.getByRole('progressbar').count()).toBe(1);
      await inspect(page, 'move-offline');
      await it.start();
      const json = { bytes_per_second: 1e8 };
      await vi.waitFor(() => it.client.request('POST', '/api/admin/rebalance/throttle', { json }), {
        timeout: timeoutMs,
        interval: 1000,
      });
      await page.getByRole('row', { name: /split done/ }).waitFor();
      await expectAllDocuments();
    });
  });

  test('a lost majority is reported as such, and not as a blocked move', async () => {
    const page = await open('/moves');
    await see(page, 'Nothing is moving');
    await Promise.all(it.nodes.slice(1).map((node) => node.kill()));
    await see(page, 'No data can be moved now');
    expect(await page.getByText('The move is blocked').count()).toBe(0);
    expect(await button(page, 'Pause').count()).toBe(0);
    await see(page, 'no leader: writes are unavailable');
    await takePicture(page, 'moves-without-majority');
  });
});
