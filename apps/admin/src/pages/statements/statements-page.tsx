import type { SlowQueriesBody, StatementBody, StatementsBody } from '@themisdb/protocol';
import { useState, type ReactElement } from 'react';
import { Advice } from '../../components/advice.tsx';
import { AqlText } from '../../components/aql-text.tsx';
import { Copyable } from '../../components/copyable.tsx';
import { Facts } from '../../components/facts.tsx';
import { MissingNodes } from '../../components/missing-nodes.tsx';
import { NamespaceMenu } from '../../components/namespace-menu.tsx';
import { Loaded, Pane } from '../../components/pane.tsx';
import { Segments } from '../../components/segments.tsx';
import { Table } from '../../components/table.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { useStore } from '../../lib/store.ts';
import { go, pathTo, useAddress } from '../../routing/address.ts';
import { Link } from '../../routing/link.tsx';
import { useResponse } from '../../server/api.ts';
import { currentNamespace, rememberNamespace } from '../../server/namespaces.ts';
import { Page } from '../../shell/page.tsx';
import { words } from './texts.ts';

const orders = ['total', 'mean', 'calls', 'errors'] as const;
const everyMs = 10_000;

export function StatementsPage(): ReactElement {
  const text = useWords(words);
  const { query } = useAddress();
  const remembered = useStore(currentNamespace);
  const namespace = query.get('namespace') ?? remembered;
  const [order, setOrder] = useState<(typeof orders)[number]>('total');
  const found = useResponse<StatementsBody>(`/api/admin/statements?limit=100&sort=${order}`, {
    namespace,
    everyMs,
  });
  const chosen = found.data?.statements.find(
    ({ fingerprint }) => fingerprint === query.get('fingerprint'),
  );
  const open = (name: string): void => {
    rememberNamespace(name);
    go(pathTo(['statements'], { namespace: name }));
  };
  return (
    <Page title={text.title}>
      <MissingNodes nodes={found.data?.unreachable ?? []} />
      <div className="pane row wrap">
        <NamespaceMenu namespace={namespace} onChange={open} />
        <Segments
          label={text.order}
          value={order}
          onChange={setOrder}
          options={orders.map((key) => [key, text[key]])}
        />
      </div>
      {chosen !== undefined && <Details statement={chosen} />}
      <Loaded query={found}>
        {({ statements }) => (
          <>
            <Statements statements={statements} chosen={chosen?.fingerprint} />
            <SlowQueries namespace={namespace} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function linkTo({
  namespace,
  fingerprint,
  statement,
}: Pick<StatementBody, 'namespace' | 'fingerprint' | 'statement'>): ReactElement {
  return (
    <Link className="plain-link" href={pathTo(['statements'], { namespace, fingerprint })}>
      <AqlText text={statement} />
    </Link>
  );
}

function Statements({
  statements,
  chosen,
}: Pick<StatementsBody, 'statements'> & { readonly chosen: string | undefined }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  return (
    <Pane title={text.title} count={statements.length} note={text.note} isFlush>
      <Table
        label={text.title}
        rows={statements}
        keyOf={({ fingerprint }) => fingerprint}
        chosen={chosen}
        empty={text.none}
        columns={[
          {
            title: text.statement,
            className: 'wide',
            cell: (row) => (
              <>
                {row.advice.length > 0 && <span className="tag warn">{text.hasAdvice}</span>}{' '}
                {linkTo(row)}
              </>
            ),
          },
          { title: text.calls, className: 'r', cell: ({ calls }) => format.short(calls) },
          { title: text.errors, className: 'r hide-s', cell: ({ errors }) => format.short(errors) },
          { title: text.total, className: 'r', cell: ({ total_ms }) => format.duration(total_ms) },
          {
            title: text.mean,
            className: 'r hide-s',
            cell: ({ mean_ms }) => format.duration(mean_ms),
          },
          { title: text.p99, className: 'r hide-s', cell: ({ p99_ms }) => format.duration(p99_ms) },
        ]}
      />
    </Pane>
  );
}

function Details({ statement: row }: { readonly statement: StatementBody }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  return (
    <>
      {row.advice.map((advice) => (
        <Advice key={JSON.stringify(advice)} advice={advice} namespace={row.namespace} />
      ))}
      <Pane title={text.statement}>
        <Copyable text={row.statement} />
        <Facts
          facts={[
            [
              text.plan,
              <pre key="plan" style={{ whiteSpace: 'pre-wrap' }}>
                {row.plan}
              </pre>,
            ],
            [text.read, format.number(row.rows_read / row.calls)],
            [text.returned, format.number(row.rows_returned / row.calls)],
            [text.longest, format.duration(row.max_ms)],
            [text.lockWait, format.duration(row.lock_wait_ms)],
            [text.lastRun, format.dateTime(new Date(row.last_run))],
            [text.lastError, row.last_error],
            [text.fingerprint, row.fingerprint],
          ]}
        />
      </Pane>
    </>
  );
}

function SlowQueries({ namespace }: { readonly namespace: string }): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const found = useResponse<SlowQueriesBody>('/api/admin/slow-queries', { namespace, everyMs });
  return (
    <Loaded query={found}>
      {({ queries }) => (
        <Pane title={text.slow} count={queries.length} isFlush>
          <Table
            label={text.slow}
            rows={queries}
            keyOf={(row) => queries.indexOf(row)}
            empty={text.noneSlow}
            columns={[
              { title: text.statement, className: 'wide', cell: linkTo },
              {
                title: text.duration,
                className: 'r',
                cell: ({ duration_ms }) => format.duration(duration_ms),
              },
              {
                title: text.time,
                className: 'hide-s',
                cell: ({ time }) => format.dateTime(new Date(time)),
              },
              { title: text.node, className: 'r hide-s', cell: ({ node }) => node },
              { title: text.user, className: 'hide-s', cell: ({ user }) => user ?? '–' },
            ]}
          />
        </Pane>
      )}
    </Loaded>
  );
}
