import { useState, type ReactElement } from 'react';
import { FormDialog } from '../../components/form-dialog.tsx';
import { Select, TextInput } from '../../components/inputs.tsx';
import { Segments } from '../../components/segments.tsx';
import { change } from '../../server/api.ts';
import type { Balance, RangeMove } from '../../server/moves.ts';
import { sendAdminRequest, type AdminRequest } from '../../server/signed-requests.ts';
import { useTopology } from '../../server/topology.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { useWords } from '../../i18n/language.ts';
import { bytesPerSecond, rateInput } from './controls.tsx';
import { Ranges } from './tables.tsx';
import { words } from './texts.ts';

const kinds = ['rebalance', 'split', 'merge', 'move'] as const;

interface Plan {
  readonly kind: (typeof kinds)[number];
  readonly from: string;
  /** The target shard. It is empty for a split into a new shard. */
  readonly to: string;
  readonly first: string;
  readonly last: string;
  readonly rate: string;
}

/**
 * A dialog for planning a move of data between shards. The user must preview the plan in a dry run before
 * starting it. The URL parameters `plan`, `from` and `to` can preset the form.
 */
export function PlanDialog(): ReactElement {
  const text = useWords(words);
  const { query } = useAddress();
  const shards = useTopology().data?.shards.map(({ shard_id }) => shard_id) ?? [];
  const [plan, setPlan] = useState<Plan>({
    kind: kinds.find((kind) => kind === query.get('plan')) ?? 'rebalance',
    from: query.get('from') ?? 'shard-001',
    to: query.get('to') ?? '',
    first: '0000',
    last: 'ffff',
    rate: '100',
  });
  const [dryRun, setDryRun] = useState<{
    readonly plan: Plan;
    readonly ranges: readonly RangeMove[];
  }>();
  const ranges = dryRun?.plan === plan ? dryRun.ranges : undefined;
  const set = (part: Partial<Plan>): void => setPlan({ ...plan, ...part });
  const close = (): void => go(pathTo(['moves']), { replace: true, isSafe: true });
  const submit = async (): Promise<void> => {
    const request = { ...requestOf(plan), title: text.start };
    if (ranges === undefined) {
      const response = await change<Balance>('POST', request.path, {
        ...request.json,
        dry_run: true,
      });
      setDryRun({ plan, ranges: response.ranges });
    } else if (await sendAdminRequest(request)) close();
  };
  const lacksTarget = plan.to === '' && (plan.kind === 'merge' || plan.kind === 'move');
  return (
    <FormDialog
      title={text.plan}
      action={ranges === undefined ? text.preview : text.start}
      isReady={ranges?.length !== 0 && !lacksTarget}
      onClose={close}
      onSubmit={submit}
    >
      <Segments
        label={text.kind}
        value={plan.kind}
        onChange={(kind) => set({ kind })}
        options={kinds.map((kind) => [kind, text.types[kind]] as const)}
      />
      <p className="dim">{text.kindsWhy[plan.kind]}</p>
      {plan.kind !== 'rebalance' && (
        <div className="input-row">
          <Select
            label={text.from}
            options={shards}
            value={plan.from}
            onChange={(from) => set({ from })}
          />
          <Select
            label={text.to}
            options={['', ...shards]}
            names={{ '': plan.kind === 'split' ? text.newShard : '…' }}
            value={plan.to}
            onChange={(to) => set({ to })}
          />
        </div>
      )}
      {plan.kind === 'move' && (
        <div className="input-row">
          <TextInput
            label={text.first}
            required
            value={plan.first}
            onChange={(first) => set({ first })}
          />
          <TextInput
            label={text.last}
            required
            value={plan.last}
            onChange={(last) => set({ last })}
          />
        </div>
      )}
      <TextInput
        label={text.rateInput}
        {...rateInput}
        value={plan.rate}
        onChange={(rate) => set({ rate })}
      />
      <div role="status">
        {ranges !== undefined && (
          <div className="snip">
            <Ranges label={text.wouldMove} ranges={ranges} />
          </div>
        )}
      </div>
    </FormDialog>
  );
}

function requestOf({ kind, from, to, first, last, rate }: Plan): Omit<AdminRequest, 'title'> {
  const bytes_per_second = bytesPerSecond(rate);
  const shards = kind === 'rebalance' ? {} : { from, ...(to !== '' && { to }) };
  const flags = {
    ...shards,
    ...(kind === 'move' && { 'token-range': `${first}:${last}` }),
    'max-transfer-rate': `${bytes_per_second}B/s`,
  };
  const isReshard = kind === 'split' || kind === 'merge';
  return {
    path: isReshard ? `/api/v1/reshard/${kind}` : '/api/admin/rebalance',
    json: { ...shards, ...(kind === 'move' && { first, last }), bytes_per_second },
    command: [
      'rebalance',
      isReshard ? kind : 'start',
      ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
    ].join(' '),
  };
}
