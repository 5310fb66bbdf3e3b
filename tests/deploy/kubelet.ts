import { chownSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Container, Containers, ContainerSpec, Host } from './containers.ts';
import type { ControlPlane } from './control-plane.ts';

interface PodContainer {
  readonly args: readonly string[];
  readonly env?: readonly { name: string; value: string }[];
  readonly ports?: readonly { name: string; containerPort: number }[];
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
}

interface Probe {
  readonly httpGet: {
    readonly scheme: string;
    readonly port: string;
    readonly path: string;
    readonly httpHeaders?: readonly { name: string; value: string }[];
  };
}

interface Volume {
  readonly name: string;
  readonly configMap?: { name: string; defaultMode: number };
  readonly secret?: { secretName: string; defaultMode: number };
  readonly persistentVolumeClaim?: { claimName: string };
}

interface Pod {
  readonly metadata: { name: string; namespace: string; uid: string; deletionTimestamp?: string };
  readonly spec: {
    readonly subdomain?: string;
    readonly securityContext: { fsGroup: number };
    readonly volumes: readonly Volume[];
    readonly initContainers?: readonly PodContainer[];
    readonly containers: readonly [PodContainer];
  };
}

/** One run of a pod. */
export interface PodRun {
  readonly pod: Pod;
  /** Resolves when the pod has stopped and its address is gone. */
  ended: Promise<void>;
  isDeleted: boolean;
  host?: Host;
  container?: Container;
}

const pollMs = 500;

/**
 * Runs every pod of the namespace, and reports its status to the API server. A pod that is created again gets a
 * new IP address. Containers are not restarted, so a crash fails the test.
 */
export class Kubelet {
  /** All runs so far, oldest first. */
  readonly runs: PodRun[] = [];
  readonly #plane: ControlPlane;
  readonly #containers: Containers;
  readonly #watching: Promise<void>;
  #isClosed = false;

  constructor(plane: ControlPlane, containers: Containers) {
    this.#plane = plane;
    this.#containers = containers;
    this.#watching = this.#watch();
  }

  runsOf(name: string): PodRun[] {
    return this.runs.filter(({ pod }) => pod.metadata.name === name);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#watching;
    for (const run of this.runs) run.isDeleted = true;
    await Promise.all(this.runs.map(({ ended }) => ended));
  }

  async #watch(): Promise<void> {
    for (; !this.#isClosed; await sleep(pollMs)) {
      const { items } = await this.#get<{ items: readonly Pod[] }>('pods');
      const pods = items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
      const isSame = (a: Pod, b: Pod): boolean => a.metadata.uid === b.metadata.uid;
      for (const run of this.runs) run.isDeleted ||= !pods.some((pod) => isSame(pod, run.pod));
      for (const pod of pods) {
        if (this.runs.some((run) => isSame(pod, run.pod))) continue;
        const previous = this.runsOf(pod.metadata.name).at(-1)?.ended ?? Promise.resolve();
        const run: PodRun = { pod, isDeleted: false, ended: previous.then(() => this.#run(run)) };
        this.runs.push(run);
      }
    }
  }

  async #run(run: PodRun): Promise<void> {
    const { metadata, spec } = run.pod;
    const { name, namespace } = metadata;
    const aliases = spec.subdomain
      ? [`${name}.${spec.subdomain}.${namespace}.svc.cluster.local`]
      : [];
    const host = (run.host = await this.#containers.addHost(name, aliases));
    const folders = new Map<string, string>();
    for (const volume of spec.volumes) folders.set(volume.name, await this.#mount(run.pod, volume));
    const specOf = ({ args, env = [], volumeMounts }: PodContainer): ContainerSpec => ({
      args,
      variables: Object.fromEntries(env.map((each) => [each.name, each.value])),
      mounts: volumeMounts.map((each) => ({
        source: folders.get(each.name)!,
        target: each.mountPath,
        isReadOnly: each.readOnly,
      })),
    });
    for (const init of spec.initContainers ?? [])
      await this.#containers.complete(host, specOf(init));
    const container = (run.container = this.#containers.start(host, specOf(spec.containers[0])));
    let phase = 'Running';
    void container.exited.then((code) => (phase = code === 0 ? 'Succeeded' : 'Failed'));
    for (
      let reported = '';
      !run.isDeleted && !/Succeeded|Failed/.test(reported);
      await sleep(pollMs)
    ) {
      const isReady = await this.#passesProbes(host, spec.containers[0]);
      if (reported === `${phase} ${isReady}`) continue;
      reported = `${phase} ${isReady}`;
      await this.#report(run, phase, isReady);
    }
    await container.stop();
    await this.#containers.removeHost(host);
  }

  async #passesProbes({ address }: Host, container: PodContainer): Promise<boolean> {
    const { readinessProbe, startupProbe, livenessProbe, ports = [] } = container;
    for (const probe of [readinessProbe, startupProbe, livenessProbe]) {
      if (probe === undefined) return false;
      const { scheme, port, path, httpHeaders = [] } = probe.httpGet;
      const { containerPort } = ports.find(({ name }) => name === port)!;
      const headers = httpHeaders.map(({ name, value }) => `${name}: ${value}`);
      const url = `${scheme}://${address}:${containerPort}${path}`;
      if (!(await this.#containers.responds(url, headers))) return false;
    }
    return true;
  }

  async #report({ pod }: PodRun, phase: string, isReady: boolean): Promise<void> {
    const lastTransitionTime = new Date().toISOString();
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime }];
    const { name, uid } = pod.metadata;
    const patch = JSON.stringify({ metadata: { uid }, status: { phase, conditions } });
    await this.#plane
      .kubectl('patch', 'pod', name, '--subresource=status', '--type=merge', '--patch', patch)
      // The pod has just been deleted or replaced.
      .catch(() => undefined);
  }

  /** Returns the folder of a volume. As in Kubernetes, its files belong to root and to the pod's `fsGroup`. */
  async #mount({ metadata, spec }: Pod, volume: Volume): Promise<string> {
    const { configMap, secret, persistentVolumeClaim: claim } = volume;
    if (claim !== undefined) {
      const { uid } = (await this.#get<Pod>('pvc', claim.claimName)).metadata;
      return this.#containers.volume(`claim-${uid}`);
    }
    const folder = this.#containers.volume(`${metadata.uid}/${volume.name}`);
    const source = secret
      ? ['secret', secret.secretName]
      : configMap && ['configmap', configMap.name];
    const { data = {} } = source
      ? await this.#get<{ data: Record<string, string> }>(...source)
      : {};
    for (const [name, text] of Object.entries<string>(data)) {
      const bytes = Buffer.from(text, secret ? 'base64' : 'utf8');
      writeFileSync(join(folder, name), bytes, { mode: (secret ?? configMap)!.defaultMode });
      chownSync(join(folder, name), 0, spec.securityContext.fsGroup);
    }
    return folder;
  }

  async #get<Value>(...what: readonly string[]): Promise<Value> {
    return JSON.parse(await this.#plane.kubectl('get', ...what, '--output=json')) as Value;
  }
}
