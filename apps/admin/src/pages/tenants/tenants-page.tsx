import type { NamespaceUsage, UsageBody } from '@themisdb/protocol';
import type { ReactElement } from 'react';
import { Copyable } from '../../components/copyable.tsx';
import { MissingNodes } from '../../components/missing-nodes.tsx';
import { Headline, Loaded, Pane } from '../../components/pane.tsx';
import { Status } from '../../components/status.tsx';
import { Table, type Column } from '../../components/table.tsx';
import { useFormat } from '../../i18n/format.ts';
import { useWords } from '../../i18n/language.ts';
import { useResponse } from '../../server/api.ts';
import { Page } from '../../shell/page.tsx';
import { Erasures } from './erasures.tsx';

const shownMax = 1000;

const words = {
  en: {
    title: 'Tenants',
    fine: 'No namespace is over its disk limit.',
    full: (names: string) => `Over the disk limit, and unable to add data: ${names}.`,
    since: 'Each node counts requests from its start.',
    namespaces: 'Namespaces',
    namespace: 'Namespace',
    largest: `the ${shownMax} largest`,
    none: 'None.',
    of: (used: string, limit: string) => `${used} of ${limit}`,
    disk: 'Disk',
    connections: 'Connections',
    requests: 'Requests',
    time: 'Time',
    refused: 'Refused',
    rate: 'Limit per second',
    runtime: 'Time limit',
    change: 'Set limits',
  },
  de: {
    title: 'Mandanten',
    fine: 'Kein Namensraum überschreitet sein Speicherlimit.',
    full: (names: string) => `Über dem Speicherlimit, daher ohne neue Daten: ${names}.`,
    since: 'Jeder Knoten zählt die Anfragen seit seinem Start.',
    namespaces: 'Namensräume',
    namespace: 'Namensraum',
    largest: `die ${shownMax} größten`,
    none: 'Keine.',
    of: (used: string, limit: string) => `${used} von ${limit}`,
    disk: 'Datenträger',
    connections: 'Verbindungen',
    requests: 'Anfragen',
    time: 'Zeit',
    refused: 'Abgelehnt',
    rate: 'Limit pro Sekunde',
    runtime: 'Zeitlimit',
    change: 'Limits setzen',
  },
};

function isFull({ bytes, limits }: NamespaceUsage): boolean {
  return bytes > (limits.disk_bytes ?? Infinity);
}

export function TenantsPage(): ReactElement {
  const text = useWords(words);
  const usage = useResponse<UsageBody>('/api/admin/usage', { everyMs: 10_000 });
  return (
    <Page title={text.title}>
      <Loaded query={usage}>
        {({ namespaces, unreachable }) => {
          const full = namespaces.filter(isFull).map(({ namespace }) => namespace);
          return (
            <>
              <MissingNodes nodes={unreachable} />
              <Headline
                sentence={full.length === 0 ? text.fine : text.full(full.join(', '))}
                detail={text.since}
              />
              <Namespaces namespaces={namespaces} />
              <Pane title={text.change}>
                <Copyable text="ALTER DATABASE name disk_limit '10GB' CONNECTION LIMIT 20 request_limit 500 runtime_limit '30s'" />
              </Pane>
            </>
          );
        }}
      </Loaded>
      <Erasures />
    </Page>
  );
}

function Namespaces({ namespaces }: Pick<UsageBody, 'namespaces'>): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const shown = (show: (value: number) => string, limit: number | undefined): string =>
    limit === undefined ? '–' : show(limit);
  const ofLimit = (show: (value: number) => string, used: number, limit?: number): string =>
    limit === undefined ? show(used) : text.of(show(used), show(limit));
  const figure = (
    title: string,
    cell: (usage: NamespaceUsage) => string,
  ): Column<NamespaceUsage> => ({ title, className: 'r', cell });
  const columns: Column<NamespaceUsage>[] = [
    {
      title: text.namespace,
      cell: (usage) => (
        <Status state={isFull(usage) ? 'attention' : 'fine'}>{usage.namespace}</Status>
      ),
    },
    figure(text.disk, ({ bytes, limits }) => ofLimit(format.bytes, bytes, limits.disk_bytes)),
    figure(text.connections, ({ connections, limits }) =>
      ofLimit(format.number, connections, limits.connections),
    ),
    figure(text.requests, ({ requests }) => format.number(requests)),
    figure(text.time, ({ request_ms }) => format.duration(request_ms)),
    figure(text.refused, ({ refused }) => format.number(refused)),
    figure(text.rate, ({ limits }) => shown(format.number, limits.requests_per_second)),
    figure(text.runtime, ({ limits }) => shown(format.duration, limits.runtime_ms)),
  ];
  return (
    <Pane
      title={text.namespaces}
      count={namespaces.length}
      note={namespaces.length > shownMax ? text.largest : undefined}
      isFlush
    >
      <Table
        label={text.namespaces}
        rows={namespaces.toSorted((a, b) => b.bytes - a.bytes).slice(0, shownMax)}
        keyOf={({ namespace }) => namespace}
        empty={text.none}
        columns={columns}
      />
    </Pane>
  );
}
