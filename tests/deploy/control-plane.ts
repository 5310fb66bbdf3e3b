import { spawn, type ChildProcess } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@themisdb/testing/server-process';
import { vi } from 'vitest';
import { environment, run } from './programs.ts';

/** A Kubernetes control plane without a scheduler, and a namespace that enforces the `restricted` policy. */
export interface ControlPlane {
  kubectl(...args: readonly string[]): Promise<string>;
  helm(...args: readonly string[]): Promise<string>;
  close(): Promise<void>;
}

export async function startControlPlane(folder: string, namespace: string): Promise<ControlPlane> {
  const [etcdPort, etcdPeerPort, port] = await freePorts(3);
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text, { mode: 0o600 });
    return join(folder, name);
  };
  const token = randomUUID();
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = file('accounts.key', privateKey.export({ type: 'pkcs1', format: 'pem' }) as string);
  const server = { server: `https://127.0.0.1:${port}`, 'insecure-skip-tls-verify': true };
  const kubeconfig = `--kubeconfig=${file(
    'kubeconfig',
    JSON.stringify({
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': 'test',
      clusters: [{ name: 'test', cluster: server }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace } }],
    }),
  )}`;
  const children: ChildProcess[] = [];
  const start = (program: string, ...args: readonly string[]): void =>
    void children.push(spawn(program, args, { env: environment, stdio: 'ignore' }));
  const plane: ControlPlane = {
    kubectl: (...args) => run('kubectl', kubeconfig, `--cache-dir=${folder}/cache`, ...args),
    helm: (...args) => run('helm', kubeconfig, ...args),
    async close() {
      for (const child of children) if (child.kill('SIGKILL')) await once(child, 'exit');
    },
  };

  const etcd = `http://127.0.0.1:${etcdPort}`;
  start(
    'etcd',
    `--data-dir=${folder}/etcd`,
    `--listen-client-urls=${etcd}`,
    `--advertise-client-urls=${etcd}`,
    `--listen-peer-urls=http://127.0.0.1:${etcdPeerPort}`,
  );
  start(
    'kube-apiserver',
    `--etcd-servers=${etcd}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=10.9.0.1',
    `--secure-port=${port}`,
    `--cert-dir=${folder}/api-certs`,
    `--token-auth-file=${file('tokens.csv', `${token},admin,admin,system:masters\n`)}`,
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
    '--service-cluster-ip-range=10.10.0.0/24',
  );
  try {
    await vi.waitFor(() => plane.kubectl('create', 'namespace', namespace), {
      timeout: 120_000,
      interval: 1000,
    });
    await plane.kubectl(
      'label',
      'namespace',
      namespace,
      'pod-security.kubernetes.io/enforce=restricted',
    );
  } catch (error) {
    await plane.close();
    throw error;
  }
  start(
    'kube-controller-manager',
    kubeconfig,
    '--leader-elect=false',
    '--secure-port=0',
    '--controllers=statefulset,job,serviceaccount,garbagecollector,disruption,pvc-protection',
  );
  return plane;
}
