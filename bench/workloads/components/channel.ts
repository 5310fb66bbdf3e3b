import { fork, type ChildProcess } from 'node:child_process';
import { connect, type Socket } from 'node:net';
import type { ShardChannel } from '@themisdb/channel';
import { nodeNetwork } from '@themisdb/server/env';
import { open } from './channel-server.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';

/**
 * Compares the channel with a raw socket. It measures the CPU time of two
 * processes connected by loopback TCP. The raw baseline sends the same bytes without frames, calls or
 * promises.
 */
export const channelCost: Workload = {
  name: 'channel',
  title: 'calls, messages and streams between two processes, per second of CPU time',
  isInProcess: true,
  run: measureTcp,
};

const serverPath = new URL('./channel-server.js', import.meta.url);
const BODY_BYTES = 100;
const ROUNDS = 5;

interface Figure {
  readonly perCpuSecond: number;
  readonly perSecond: number;
}

type CpuMicros = () => Promise<number>;

const total = ({ user, system }: NodeJS.CpuUsage): number => user + system;

/** Returns the median of several rounds, after one warm-up round. */
async function measure(
  name: string,
  cpu: CpuMicros,
  round: () => Promise<number>,
): Promise<Result> {
  await round();
  const rounds: Figure[] = [];
  for (let i = 0; i < ROUNDS; i++) {
    const [cpuBefore, startMs] = [await cpu(), performance.now()];
    const events = await round();
    const seconds = (performance.now() - startMs) / 1_000;
    const cpuSeconds = ((await cpu()) - cpuBefore) / 1e6;
    rounds.push({ perCpuSecond: events / cpuSeconds, perSecond: events / seconds });
  }
  rounds.sort((a, b) => a.perCpuSecond - b.perCpuSecond);
  const { perCpuSecond, perSecond } = rounds[Math.floor(ROUNDS / 2)]!;
  return ours(name, perCpuSecond, '/s', `${Math.round(perSecond)} per elapsed second`);
}

/** Runs `inFlight` concurrent callers, each of which sends its next call when the previous one returns. */
function calls(channel: ShardChannel, operation: string, inFlight: number, count: number) {
  const body = new Uint8Array(BODY_BYTES).fill(7);
  const caller = async (): Promise<void> => {
    for (let i = 0; i < count / inFlight; i++) await channel.call(operation, body);
  };
  return async (): Promise<number> => {
    await Promise.all(Array.from({ length: inFlight }, caller));
    return count;
  };
}

const breath = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Sends one-way messages, `burst` per event loop iteration, until all have been received. */
function messages(channel: ShardChannel, burst: number, count: number) {
  const body = new Uint8Array(300).fill(7);
  const received = async (): Promise<number> =>
    Number(new TextDecoder().decode(await channel.call('received', new Uint8Array(0))));
  return async (): Promise<number> => {
    const before = await received();
    let sent = 0;
    while (sent < count) {
      for (let i = 0; i < burst; i++) if (channel.send('note', body)) sent++;
      await breath();
    }
    while ((await received()) < before + sent) await breath();
    return sent;
  };
}

function streamed(channel: ShardChannel, count: number, size: number) {
  const request = new TextEncoder().encode(JSON.stringify([count, size]));
  return async (): Promise<number> => {
    let bytes = 0;
    for await (const chunk of channel.stream('bytes', request)) bytes += chunk.length;
    return bytes / 1e6;
  };
}

/** Echoes bodies of `BODY_BYTES`. With `together` they share one write; otherwise each has its own. */
function rawTcp(socket: Socket, inFlight: number, count: number, together: boolean) {
  const one = Buffer.alloc(BODY_BYTES, 7);
  return (): Promise<number> =>
    new Promise((resolve) => {
      let [back, sent] = [0, 0];
      const send = (messages: number): void => {
        const due = Math.min(messages, count - sent);
        sent += due;
        if (together && due > 0) socket.write(Buffer.alloc(BODY_BYTES * due, 7));
        else for (let i = 0; i < due; i++) socket.write(one);
      };
      socket.removeAllListeners('data');
      socket.on('data', (bytes) => {
        const before = Math.floor(back / BODY_BYTES);
        back += bytes.length;
        const echoed = Math.floor(back / BODY_BYTES);
        if (echoed >= count) resolve(count);
        else send(echoed - before);
      });
      send(inFlight);
    });
}

function ask<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve) => child.once('message', (message) => resolve(message as T)));
}

async function* measureTcp(): AsyncIterable<Result> {
  const child = fork(serverPath, { env: { ...process.env, THEMIS_BENCH_FAR: '1' } });
  const { channel: address, raw } = await ask<{ channel: string; raw: number }>(child);
  const cpu: CpuMicros = async () => {
    const response = ask<NodeJS.CpuUsage>(child);
    child.send('cpu');
    return total(await response) + total(process.cpuUsage());
  };
  const channel = await open(await nodeNetwork.connect(address), false);
  const socket = connect(raw, '127.0.0.1').setNoDelay(true);
  yield await measure('raw echo, 1 in flight', cpu, rawTcp(socket, 1, 20_000, false));
  yield await measure('call, 1 in flight', cpu, calls(channel, 'echo', 1, 20_000));
  yield await measure('raw echo, 64, each its own write', cpu, rawTcp(socket, 64, 100_000, false));
  yield await measure('raw echo, 64, gathered', cpu, rawTcp(socket, 64, 300_000, true));
  yield await measure('call, 64 in flight', cpu, calls(channel, 'echo', 64, 200_000));
  yield await measure('call, 64, handler async', cpu, calls(channel, 'later', 64, 200_000));
  yield await measure('call, 512 in flight', cpu, calls(channel, 'echo', 512, 409_600));
  yield await measure('messages of 300 B, 64 a turn', cpu, messages(channel, 64, 500_000));
  yield await measure('messages of 300 B, 1 a turn', cpu, messages(channel, 1, 100_000));
  yield await measure('stream, MB in 64 KiB chunks', cpu, streamed(channel, 8_000, 65_536));
  socket.destroy();
  await channel.close();
  child.disconnect();
}
