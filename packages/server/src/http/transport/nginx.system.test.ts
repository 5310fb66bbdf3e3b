import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { ThemisClient } from '@themisdb/client';
import { decodeResponse, encodeRequest, socketPath } from '@themisdb/protocol';
import { needs } from '@themisdb/testing/needs';
import { freePorts } from '@themisdb/testing/server-process';
import { untilSuccess } from '@themisdb/testing/until';
import { startTestServer } from '../../testing/test-server.ts';

const nginx = '/usr/sbin/nginx';
const guide = readFileSync(
  new URL('../../../../../docs/how-to/reverse-proxy.md', import.meta.url),
  'utf8',
);

test(
  "live queries pass through nginx, with its defaults and with the guide's configuration",
  needs('nginx', existsSync(nginx)),
  async () => {
    const server = await startTestServer();
    onTestFinished(() => server.stop());
    const folder = mkdtempSync(join(tmpdir(), 'themis-nginx-'));
    onTestFinished(() => rmSync(folder, { recursive: true }));
    const [plain, guided] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
    writeFileSync(
      join(folder, 'nginx.conf'),
      `daemon off; master_process off; pid nginx.pid; events {}
      http {
        access_log off; ${temporary.map((name) => `${name}_temp_path ${name};`).join(' ')}
        server { listen ${plain}; location / { proxy_pass ${server.url}; } }
        ${/```nginx\n([^`]*)/
          .exec(guide)![1]!
          .replace('listen 80', `listen ${guided}`)
          .replace('http://127.0.0.1:8080', server.url)}
      }`,
    );
    const proxy = spawn(nginx, ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr'], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    const ended = once(proxy, 'exit');
    onTestFinished(async () => void (proxy.kill('SIGKILL') && (await ended)));

    for (const [i, address] of [plain, guided].entries()) {
      const client = new ThemisClient(`http://${address}`);
      await untilSuccess(() => client.sql(`CREATE TABLE IF NOT EXISTS t${i} (n int)`));
      const results: unknown[] = [];
      for await (const rows of client.live(`SELECT n FROM t${i}`)) {
        if (results.push(rows) === 2) break;
        await client.sql(`INSERT INTO t${i} VALUES (1)`);
      }
      expect(results).toEqual([[], [{ n: 1 }]]);
      await client.close();
    }

    const socket = new WebSocket(`ws://${guided}${socketPath}`, { origin: `http://${guided}` });
    await once(socket, 'open');
    const request = { method: 'GET', path: '/collections', headers: {}, body: new Uint8Array() };
    socket.send(encodeRequest(request)!);
    const [head] = (await once(socket, 'message')) as [Buffer];
    expect(decodeResponse(head).status).toBe(200);
  },
);
