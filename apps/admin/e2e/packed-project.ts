// The steps that a user takes in a project with the packed package.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ThemisClient } from '@themisdb/client';
import { version } from '@themisdb/protocol';

export const root = join(import.meta.dirname, '../../..');

/** Without the settings of the test runner, which would change a build. */
export const userEnv: NodeJS.ProcessEnv = {
  ...process.env,
  NO_COLOR: '1',
  NODE_ENV: undefined,
  TEST: undefined,
};

export async function runIn(
  cwd: string,
  [program, ...args]: readonly string[],
  variables: NodeJS.ProcessEnv = {},
): Promise<string> {
  const running = promisify(execFile)(program!, args, { cwd, env: { ...userEnv, ...variables } });
  const { stdout } = await running.catch((error: Error & { stdout: string }) => {
    throw new Error(`${error.message}\n${error.stdout}`);
  });
  return stdout;
}

export async function installPackage(project: string): Promise<void> {
  const pack = join(root, 'scripts/pack.mjs');
  await runIn(project, [process.execPath, pack, '--built', '--out', project]);
  const flags = ['--no-save', '--prefer-offline', '--ignore-scripts'];
  await runIn(project, ['npm', 'install', ...flags, `./themisdb-${version}.tgz`]);
}

/** From then on, the server requires a login. `key` makes an API key for a user. */
export async function firstAdministrator(url: string) {
  const anyone = new ThemisClient(url);
  const { password } = await anyone.request<{ password: string }>('POST', '/api/admin/users', {
    json: { name: 'admin', grants: [{ role: 'admin', namespaces: ['*'] }] },
  });
  await anyone.close();
  const admin = new ThemisClient({ url, auth: { user: 'admin', password } });
  const key = async (user: string): Promise<string> =>
    (await admin.request<{ key: string }>('POST', '/api/admin/api-keys', { json: { user } })).key;
  return { admin, key };
}

/** Three nodes serve clients on the ports from `port` on, and each other on the next three. The first has the data. */
export function clusterConfig(port: number, index: number): object {
  if (index === 0) return {};
  return { cluster: { node: index + 1, listen: `127.0.0.1:${port + 3 + index}`, join: true } };
}

export async function growCluster(project: string, port: number, token: string): Promise<void> {
  const variables = { THEMIS_URL: `http://127.0.0.1:${port}`, THEMIS_TOKEN: token };
  const command = [process.execPath, join(project, 'node_modules/.bin/themisdb')];
  for (const i of [0, 1, 2]) {
    const step = i === 0 ? ['init-shard', `--peer-port=${port + 3}`] : ['add-shard', '--empty'];
    const node = [`--shard-id=shard-00${i + 1}`, `--endpoint=127.0.0.1:${port + i}`];
    await runIn(project, [...command, ...step, ...node, '--datacenter=dc1'], variables);
  }
}
