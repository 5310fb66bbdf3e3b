import { expect, onTestFinished, test } from 'vitest';
import { blockOf, eventually, passwordIn, pathInLab, sh } from './lab/shell.ts';
import { run } from './programs.ts';

// Follows docs/how-to/deploy.md.
const guide = (text: string): string => blockOf('deploy', text);

/** Returns a shell in which Compose uses these files. The project is removed after the test. */
function withCompose(...names: readonly string[]): typeof sh {
  const files = names.map((name) => `deploy/compose/${name}.yaml`).join(':');
  const compose: typeof sh = (script) => sh(`export COMPOSE_FILE=${files}\n${script}`);
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.log(await compose('docker compose logs --tail 30'));
    await compose('docker compose down --volumes; rm -rf deploy/compose/themisdb.env secrets');
  });
  return compose;
}

test('a container with a password needs TLS, and keeps its data over a restart', async () => {
  onTestFinished(async () => void (await sh('docker rm --force db; docker volume rm themisdb')));
  const [start, psql] = guide('THEMIS_PASSWORD').split('\n') as [string, string];
  const state = (field: string): Promise<string> =>
    sh(`docker inspect --format '{{.State.${field}}}' db`);
  const untilHealthy = (): Promise<void> =>
    eventually(async () => expect(await state('Health.Status')).toBe('healthy\n'));

  await sh(start.replace('docker run', 'docker run --detach'));
  await untilHealthy();
  await sh(`${psql} -c "CREATE TABLE notes AS SELECT 'kept' AS body"`);
  await expect(sh(psql.replace('your-own', 'wrong'))).rejects.toThrow('authentication failed');
  await expect(sh(`${psql}?sslmode=disable`)).rejects.toThrow('only encrypted');
  await sh('docker exec -e THEMIS_CERTS=/data/certs/admin db themisdb doctor');
  await sh('docker cp db:/data/certs/root.crt .; docker stop -t 120 db');
  expect(await state('ExitCode')).toBe('0\n');
  await sh('docker start db');
  await untilHealthy();
  const verified = `${psql}'?sslmode=verify-full&sslrootcert=root.crt'`;
  expect(await sh(`${verified} -Atc 'TABLE notes'`)).toBe('kept\n');
});

test('one-node.yaml starts a secured server', async () => {
  const compose = withCompose('one-node');
  const output = await compose(`docker compose up --detach --wait
    docker compose logs certificates
    docker compose run --rm cli topology`);
  expect(output).toContain('Passphrase');
  expect(output).toMatch(/leader +https:\/\/themisdb:8080/);
});

test('three-nodes.yaml gives a DATABASE_URL, takes backups, survives a failed node, and is monitored', async () => {
  const compose = withCompose('three-nodes', 'monitoring');
  const output = await sh(guide('user add anna'));
  expect(output).toContain('Passphrase');
  expect(output.match(/(leader|follower) +https:/g)).toHaveLength(3);
  const connect = guide('DATABASE_URL').replace('PASSWORD', passwordIn(output));
  await sh(connect);
  const sql = (node: number, text: string): Promise<string> =>
    sh(`${connect.split('\n')[0]!.replace('8081', `808${node}`)}
      psql "$DATABASE_URL" -qAtc '${text}'`);

  await sql(1, 'INSERT INTO orders VALUES (1)');
  await sh(`export COMPOSE_FILE=deploy/compose/three-nodes.yaml\n${guide('backup schedule')}`);
  await eventually(() => compose('docker compose run --rm cli backup verify'));
  await compose(
    'docker compose run --rm cli restore --namespace shop --collection orders --as copy',
  );
  expect(await sql(2, 'TABLE copy')).toBe('1\n');

  await compose('docker compose kill node1');
  await eventually(() => sql(2, 'INSERT INTO orders VALUES (2) ON CONFLICT DO NOTHING'));
  // There is no package from which to make an image of Grafana.
  await compose('docker compose down; docker compose up --detach node2 node3 prometheus');
  expect(await eventually(() => sql(1, 'SELECT count(*) FROM orders'))).toBe('2\n');
  const prometheus = (path: string, filter: string): Promise<string> =>
    sh(`curl --silent --fail 'http://127.0.0.1:9090/api/v1/${path}' | jq -r '${filter}'`);
  await eventually(async () =>
    expect(await prometheus('query?query=sum(up)', '.data.result[0].value[1]')).toBe('3\n'),
  );
  expect(await prometheus('rules', '.data.groups[].rules[].name')).toContain('BackupFailing');
});

// The other tests skip the first stage of the Dockerfile, which takes minutes.
test('docker build makes the image from the sources', async () => {
  // The build gets the dependencies from a copy of npm's cache.
  const setting = async (name: string): Promise<string> =>
    (await run('npm', 'config', 'get', name)).trim();
  await sh('mkdir -p offline/.npm sources');
  const copy =
    'git ls-files -z | tar --create --null --files-from - | tar --extract --directory "$0"';
  await run('sh', '-c', copy, pathInLab('sources'));
  for (const tool of ['bundle-types', 'docs-site'])
    await run('npm', 'ci', '--ignore-scripts', '--prefix', pathInLab(`sources/tools/${tool}`));
  await run('cp', '--archive', `${await setting('cache')}/_cacache`, pathInLab('offline/.npm'));
  const version = await sh(`
    printf 'offline=true\\nregistry=${await setting('registry')}\\n' >offline/.npmrc
    printf 'FROM node:26-slim\\nCOPY . /root\\n' | docker build --tag offline --file - offline
    docker build --build-arg BASE=offline --tag from-sources sources
    docker run --rm from-sources --version`);
  expect(version).toMatch(/\d+\.\d+\.\d+/);
});
