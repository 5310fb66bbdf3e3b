import type { ReactElement } from 'react';
import { Loaded, Pane } from '../../components/pane.tsx';
import { rangeText, shareOf } from '../../lib/arcs.ts';
import { ShardChip } from '../../components/ring/ring.tsx';
import { Status, type State } from '../../components/status.tsx';
import { Table } from '../../components/table.tsx';
import { useJobs, type Job, type RangeMove } from '../../server/moves.ts';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { ConfirmedRequest } from './controls.tsx';
import { words } from './texts.ts';

const looks: Readonly<Record<Job['state'], State>> = {
  running: 'working',
  paused: 'off',
  stuck: 'attention',
  done: 'fine',
  cancelled: 'off',
};

function routeOf({ from, to }: RangeMove): ReactElement {
  return (
    <>
      <ShardChip id={from} /> → <ShardChip id={to} />
    </>
  );
}

export function Ranges({
  label,
  ranges,
}: {
  readonly label: string;
  readonly ranges: readonly RangeMove[];
}): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  return (
    <Table
      label={label}
      rows={ranges}
      keyOf={({ last }) => last}
      empty={text.even}
      columns={[
        { title: text.route, cell: routeOf },
        {
          title: text.range,
          className: 'hide-s',
          cell: (range) => <code>{rangeText(range)}</code>,
        },
        { title: text.share, className: 'r', cell: (range) => format.percent(shareOf([range])) },
      ]}
    />
  );
}

export function Jobs(): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const response = useJobs();
  const jobs = response.data?.jobs.filter((job) => 'ranges' in job) ?? [];
  return (
    <Pane
      isFlush
      title={text.jobs}
      actions={jobs.length > 0 && <ConfirmedRequest verb="undo" className="btn sm" />}
    >
      <Loaded query={response}>
        {() => (
          <Table
            label={text.jobs}
            rows={jobs}
            keyOf={({ id }) => id}
            empty={text.noJobs}
            columns={[
              {
                title: text.job,
                cell: ({ id, type, is_automatic }) => (
                  <>
                    <b className="m">{id}</b> {text.types[type]}{' '}
                    {is_automatic && <span className="tag">{text.automatic}</span>}
                  </>
                ),
              },
              {
                title: text.state,
                cell: ({ state }) => <Status state={looks[state]}>{text.states[state]}</Status>,
              },
              {
                title: text.route,
                cell: ({ ranges: [first, ...more] }) => (
                  <>
                    {first && routeOf(first)} {more.length > 0 && `+${more.length}`}
                  </>
                ),
              },
              {
                title: text.size,
                className: 'r',
                cell: ({ progress }) => format.bytes(progress.bytes),
              },
              {
                title: text.took,
                className: 'r',
                cell: ({ created, ended }) =>
                  ended === undefined
                    ? '–'
                    : format.duration(Date.parse(ended) - Date.parse(created)),
              },
              {
                title: text.ended,
                cell: ({ ended }) => (ended === undefined ? '–' : format.dateTime(new Date(ended))),
              },
            ]}
          />
        )}
      </Loaded>
    </Pane>
  );
}
