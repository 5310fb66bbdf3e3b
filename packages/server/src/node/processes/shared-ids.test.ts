import { ByteReader, ByteWriter, type Disk } from '@themisdb/base';
import type { OwnerLink } from '@themisdb/cluster';
import { firstIdAt } from '@themisdb/sql-session';
import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import type { OwnerServices } from './owner-services.ts';
import { MirroredIds, OwnerIds } from './shared-ids.ts';

const addresses = { peers: [1, 901].map((id) => ({ id, address: '', url: '' })), link: '' };

test.each(['before', 'after'])(
  'an id is never called finished, if a later one ends right %s it is posted',
  async (when) => {
    const env = makeSimEnv(1);
    await env.run(async () => {
      const ownerIds = await OwnerIds.create(addresses, env, {
        oldestIndex: () => Infinity,
        announce(_, encode) {
          const out = new ByteWriter();
          encode(out);
          ids.follow(new ByteReader(out.slice()));
        },
      });
      const nowMs = env.clock.nowMs();
      let pause = (): void => {
        pause = () => {};
        ownerIds.end(ownerIds.open(firstIdAt(nowMs + 5) + 1n));
      };
      const ownerDisk: Pick<Disk, 'open'> = {
        async open(path, options) {
          const file = await env.disk.open(path, options);
          const write = file.writeNow!.bind(file);
          file.writeNow = (position, bytes) => {
            if (when === 'before') pause();
            write(position, bytes);
            pause();
          };
          return file;
        },
      };
      const owner = {
        ask: async (_: string, ended: string[]) => ownerIds.endAll(ended.map(BigInt)),
      };
      const ids = await MirroredIds.attach(
        { ...addresses, id: 901, ownerDisk: ownerDisk as Disk },
        { catchUp() {} } as OwnerLink,
        owner as unknown as OwnerServices,
      );

      const id = ids.open(firstIdAt(nowMs) + 901n);
      const isFinished = (): boolean => id < ids.current.next && !ids.current.open.includes(id);
      expect(ids.current.next).toBeGreaterThan(firstIdAt(nowMs + 5));
      expect([isFinished(), ownerIds.postedBy(901)]).toEqual([false, [id]]);
      await ids.end(id);
      expect([isFinished(), ids.current.open, ownerIds.postedBy(901)]).toEqual([true, [], []]);
    });
  },
);
