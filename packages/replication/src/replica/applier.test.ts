import { EntryType, type Entry } from '@themisdb/raft';
import { expect, test, vi } from 'vitest';
import { Applier } from './applier.ts';

type Parts = ConstructorParameters<typeof Applier>;

test('a membership change is skipped if a newer snapshot arrives while its state record is written', async () => {
  const state = { restoredTo: 0 };
  const [apply, applyConfChange] = [vi.fn(), vi.fn()];
  const context = {
    state,
    core: { applyConfChange },
    machine: { applied: { index: 4 }, apply },
    log: { saveCommitted: () => Promise.resolve() },
  };
  const change: Entry = {
    index: 5,
    term: 1,
    type: EntryType.ConfChangeV2,
    data: new Uint8Array(0),
  };
  const applying = new Applier(context as unknown as Parts[0], {} as Parts[1]).apply([change]);
  state.restoredTo = 9;
  await applying;
  expect(applyConfChange).not.toHaveBeenCalled();
  expect(apply).not.toHaveBeenCalled();
});
