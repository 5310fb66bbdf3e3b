import { cpSync, existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFailed, test } from 'vitest';
import { blockOf, eventually, passwordIn, pathInLab, sh, writeInLab } from './lab/shell.ts';

// Follows docs/how-to/kubernetes.md.
const guide = (text: string): string =>
  blockOf('kubernetes', text).replace('registry.example.org', 'localhost');
const service = (name: string): string => `https://${name}.default.svc.cluster.local:8080`;

/** With these values, five nodes and a router fit on a machine with two cores. */
const smallPods = [
  'resources.requests.cpu=200m,resources.requests.memory=1Gi,resources.limits.memory=1Gi',
  'routers.resources.requests.cpu=100m',
].join();

/** Runs a script as the administrator. On a busy machine, Helm needs more than its five minutes. */
const asAdmin: typeof sh = (script) =>
  sh(`export THEMIS_CERTS=shop/admin THEMIS_URL=${service('shop')}
    helm() { command helm "$@" --set ${smallPods} --timeout 20m; }
    ${script}`);
const themisdb = (args: string): Promise<string> => asAdmin(`node_modules/.bin/themisdb ${args}`);
const upgrade = (values: string): Promise<string> =>
  asAdmin(
    `helm upgrade shop deploy/helm/themisdb --reuse-values --set ${values} --wait --wait-for-jobs`,
  );
/** The UID changes when the pod is replaced. */
const uidOf = (pod: string): Promise<string> =>
  sh(`kubectl get pod ${pod} --output 'jsonpath={.metadata.uid}'`);

/** Writes through the Service until the file `enough` exists, and then counts. Any failed request ends it with an error. */
const writerScript = `
  import { existsSync, readFileSync } from 'node:fs';
  import { setTimeout as sleep } from 'node:timers/promises';
  import { ThemisClient } from 'themisdb';
  const read = (name) => readFileSync(process.env.THEMIS_CERTS + '/' + name, 'utf8');
  const tls = { ca: read('root.crt'), cert: read('client.crt'), key: read('client.key') };
  const client = new ThemisClient({ url: process.env.THEMIS_URL, tls });
  await client.createCollection({ name: 'events' });
  let written = 0;
  for (; !existsSync('enough'); await sleep(200)) await client.collection('events').put('e' + written++, {});
  const [found] = await client.query('RETURN COUNT(FOR e IN events RETURN 1)').all();
  console.log(JSON.stringify({ written, found }));
  await client.close();`;

function expectMembers(...ids: readonly number[]): Promise<void> {
  return eventually(async () => {
    const nodes = (await themisdb('topology')).trim().split('\n').slice(1);
    expect(nodes.map((line) => parseInt(line, 10))).toEqual(ids);
    expect(nodes.join()).not.toContain('not reachable');
    expect((await themisdb('topology --shards')).match(/shard-\d+/g)).toHaveLength(6);
    expect(await themisdb('rebalance-status')).toContain('balanced');
  });
}

function step(name: string, body: () => Promise<void>): void {
  test(name, async () => {
    onTestFailed(async () => {
      const logs =
        'kubectl logs --selector app.kubernetes.io/name=themisdb --prefix --ignore-errors';
      console.log(await sh(`kubectl get pods; kubectl events | tail -20; ${logs}`));
    });
    await body();
  });
}

async function uninstall(): Promise<void> {
  await sh(`helm uninstall shop --ignore-not-found --wait --timeout 20m
    kubectl delete jobs,secrets,pvc --all
    rm -rf shop`);
}

beforeAll(async () => {
  // A lab that is used again has Kubernetes already.
  if (existsSync(pathInLab('.kube/config'))) return;
  const previous = process.env['THEMIS_TEST_PREVIOUS'];
  await sh('cp --recursive current previous');
  if (previous !== undefined) cpSync(previous, pathInLab('previous/package/themisdb-0.2.0.tgz'));
  // The next release is this build with a further cluster version, so that there is something to finalize.
  writeInLab(
    'Dockerfile.next',
    `FROM themisdb
    USER root
    RUN sed -i '/^const clusterVersions = /,/}/ s/newest: .*/& + 1/' $(grep -rl '^const clusterVersions = ' node_modules/themisdb/dist)
    USER 10001:10001`,
  );
  await sh(`docker build --build-context build=previous --tag localhost/themisdb:0.2.0 .
    docker build --tag localhost/themisdb:next - <Dockerfile.next
    docker save pause localhost/themisdb:0.2.0 localhost/themisdb:next | ctr --namespace k8s.io images import -
    bash tests/deploy/lab/kubernetes.sh`);
});

// The tests build on each other.
describe('a release under load', () => {
  let writer: Promise<string>;
  afterAll(uninstall);

  step('is installed in a restricted namespace', async () => {
    const [secure, ...rest] = guide('helm install').split('\n');
    const passphrase = /shown once: +(\S+)/.exec(await sh(secure!))![1]!;
    await asAdmin(rest.join('\n').replace('PASSPHRASE', passphrase));
    await expectMembers(1, 2, 3);
    writeInLab('writer.mjs', writerScript);
    writer = asAdmin('node writer.mjs').catch(String);
  });

  step(
    'gives a DATABASE_URL that works through a forwarded port, and through the Service',
    async () => {
      const [forward, ...commands] = guide('port-forward').split('\n');
      const withForwarding = (script: string): Promise<string> =>
        sh(`${forward!.split('#')[0]} >/dev/null &
        trap "kill $!" EXIT
        until ss --listening --tcp --numeric | grep :8080; do sleep 1; done
        ${script}`);
      const password = passwordIn(await withForwarding(commands.join('\n')));
      const connect = guide('DATABASE_URL').replace('PASSWORD', password);
      await withForwarding(connect);
      const inCluster = connect.split('\n')[0]!.replace('localhost', 'shop.default.svc');
      // The resolver of a pod appends the domain of the cluster.
      const insert = `LOCALDOMAIN=cluster.local psql "$DATABASE_URL" -qAtc 'INSERT INTO orders DEFAULT VALUES RETURNING id'`;
      expect(await sh(`${inCluster}\n${insert}`)).toBe('1\n');
    },
  );

  step('takes encrypted backups to S3, and restores a table from them', async () => {
    const credentials = [{ accessKey: 'themis', secretKey: 'secret' }];
    const identities = [{ name: 'themis', credentials, actions: ['Admin'] }];
    writeInLab('s3.json', JSON.stringify({ identities }));
    writeInLab('s3.env', 'AWS_ACCESS_KEY_ID=themis\nAWS_SECRET_ACCESS_KEY=secret\n');
    const values = guide('# production.yaml');
    writeInLab('production.yaml', values.replace('?', '?endpoint=http://10.77.0.1:8333&'));
    await sh(`mkdir -p /s3
      setsid weed server -dir=/s3 -ip=10.77.0.1 -volume.port=8334 -volume.max=30 -volume.minFreeSpace=0 -master.peers=none \\
        -master.volumeSizeLimitMB=64 -master.telemetry=false -s3 -s3.config=s3.json &>/var/log/weed.log </dev/null &
      for name in backup.passphrase field.keys; do head -c 32 /dev/urandom | base64 >$name; done`);
    await eventually(() =>
      sh(
        'curl --fail --aws-sigv4 aws:amz:eu-central-1:s3 --user themis:secret -X PUT http://10.77.0.1:8333/acme-backups',
      ),
    );
    const before = await uidOf('shop-1');
    await asAdmin(guide('shop-s3 --from-file'));
    expect(await uidOf('shop-1')).not.toBe(before);
    await eventually(() => themisdb('backup verify'));
    await themisdb('restore --namespace shop --collection orders --as copy');
    expect(await themisdb(`shell --namespace shop --json -e 'FOR c IN copy RETURN c.id'`)).toBe(
      '1\n',
    );
  });

  step('gets a router, which serves reads and writes, but no administration', async () => {
    const before = await uidOf('shop-1');
    await upgrade('routers.replicas=1');
    const url = `--url ${service('shop-router')}`;
    await eventually(() => themisdb(`shell ${url} -e 'RETURN 1'`));
    const update = 'UPDATE "e0" WITH { n: 7 } IN events RETURN NEW.n';
    expect(await themisdb(`shell ${url} --json -e '${update}'`)).toBe('7\n');
    await expect(themisdb(`user list ${url}`)).rejects.toThrow('PERMISSION_DENIED');
    expect(await uidOf('shop-1')).toBe(before);
  });

  step('is upgraded to the next release', async () => {
    await expect(themisdb('upgrade')).resolves.toContain('The cluster version is 1.');
    await upgrade('image.tag=next');
    await expectMembers(1, 2, 3);
    await themisdb('upgrade finalize');
    await expect(themisdb('upgrade')).resolves.toContain('The cluster version is 2.');
  });

  step('grows and shrinks without restarting a node', async () => {
    const before = await uidOf('shop-1');
    await upgrade('replicas=5');
    await expectMembers(1, 2, 3, 4, 5);
    await upgrade('replicas=3');
    await expectMembers(1, 2, 3);
    expect(await uidOf('shop-1')).toBe(before);
  });

  step('takes a removed node back with its old volume', async () => {
    await upgrade('replicas=4');
    await expectMembers(1, 2, 3, 4);
  });

  step('rebuilds a node that has lost its volume', async () => {
    const before = await uidOf('shop-1');
    await asAdmin(guide('join=true').replace(/ +#.*/, ''));
    await expectMembers(1, 2, 3, 4);
    expect(await uidOf('shop-1')).toBe(before);
  });

  step('has failed no request, and lost no write', async () => {
    writeInLab('enough', '');
    const output = await writer;
    expect(output).toMatch(/^{"written"/);
    const { written, found } = JSON.parse(output) as { written: number; found: number };
    console.log(`${written} writes`);
    expect(found).toBe(written);
    await themisdb('verify-shards --checksums');
  });
});

// OpenSSL stands in for cert-manager, of which there is no package.
step('the nodes form a cluster with the certificates that the chart requests', async () => {
  await sh('bash tests/deploy/lab/cert-manager.sh install');
  await sh(`npx themisdb secure --cluster shop
    cp issuer.crt shop/ca/nodes.crt
    tee --append shop/ca/root.crt shop/admin/root.crt <issuer.crt
    kubectl create secret generic shop-ca --from-file=shop/ca/{root,nodes,operators,users}.crt
    kubectl create secret generic shop-admin --from-file=shop/admin`);
  await asAdmin(`helm install shop deploy/helm/themisdb --set image.repository=localhost/themisdb,certManager.issuerRef.name=ca
    bash tests/deploy/lab/cert-manager.sh issue`);
  await expectMembers(1, 2, 3);
  await uninstall();
});
