// A private network: namespaces that are joined by a bridge in the namespace `hub`.
import { run } from './programs.ts';

export const addressOf = (n: number): string => `10.9.1.${n}`;

export function addBridge(hub: string): Promise<void> {
  return ip(hub, 'link add bridge0 up type bridge', 'address add 10.9.0.1/16 dev bridge0');
}

export async function addNamespace(
  hub: string,
  n: number,
): Promise<{ address: string; namespace: string }> {
  const address = addressOf(n);
  const namespace = `${hub}-${n}`;
  await run('ip', 'netns', 'add', namespace);
  await ip(hub, `link add veth${n} type veth peer name eth0 netns ${namespace}`);
  await setConnected(hub, n, true);
  await ip(namespace, `address add ${address}/16 dev eth0`, 'link set eth0 up', 'link set lo up');
  return { address, namespace };
}

/** The packets of a disconnected namespace are lost without an error. */
export function setConnected(hub: string, n: number, isConnected: boolean): Promise<void> {
  return ip(hub, `link set veth${n} up ${isConnected ? 'master bridge0' : 'nomaster'}`);
}

async function ip(namespace: string, ...commands: readonly string[]): Promise<void> {
  for (const command of commands) await run('ip', '-n', namespace, ...command.split(' '));
}
